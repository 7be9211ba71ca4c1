# For /etc/sundog/witness.yaml on the witness host.
listen: 10.0.0.9:3122
clusters:
  shop: {key_file: /etc/sundog/key-shop}
