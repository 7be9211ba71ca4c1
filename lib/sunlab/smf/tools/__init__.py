"""svcs(1), svcadm(8) and svcprop(1), which run inside svc.startd."""
