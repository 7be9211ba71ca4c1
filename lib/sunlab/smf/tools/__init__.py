"""svcs(1), svcadm(8) and svcprop(1), as svc.startd answers them."""
