"""The Solaris commands of a lab node. Each module is named after its command and has a function `main(argv)`."""
