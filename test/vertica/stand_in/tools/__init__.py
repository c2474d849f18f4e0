"""The commands: install_vertica, admintools, vsql and verticad."""
