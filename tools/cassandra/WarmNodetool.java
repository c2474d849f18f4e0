package org.apache.cassandra.tools;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;

/**
 * Runs Apache's nodetool again and again in one JVM, for the questions that tests ask hundreds of times. A caller sends
 * one word, and gets what nodetool prints. A last line `ok` says that it succeeded. Nothing is cached.
 */
public class WarmNodetool {
  private static final Set<String> QUESTIONS = Set.of("status", "describecluster", "netstats");

  public static void main(String[] arguments) throws IOException {
    ServerSocket listener = new ServerSocket(7198, 50, InetAddress.getLoopbackAddress());
    while (true) {
      try (Socket caller = listener.accept()) {
        answer(caller);
      }
    }
  }

  private static void answer(Socket caller) throws IOException {
    String word = new BufferedReader(new InputStreamReader(caller.getInputStream())).readLine();
    if (word == null || !QUESTIONS.contains(word)) return;
    PrintStream out = new PrintStream(caller.getOutputStream(), true);
    if (new NodeTool(new NodeProbeFactory(), new Output(out, out)).execute(word) == 0) out.println("ok");
  }
}
