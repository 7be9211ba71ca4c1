listen: 10.77.0.3:3122
clusters:
  shop: {key_file: /etc/sundog/witness-key}
