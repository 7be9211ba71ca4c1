"""The parts of the Image Packaging System that are needed to build, install and upgrade a package, modelled on pkg5."""
