"""The version number of Sundog, which is defined only here."""

VERSION = "0.8.0"
