"""The commands: install_vertica, admintools, vsql, vbr and verticad."""
