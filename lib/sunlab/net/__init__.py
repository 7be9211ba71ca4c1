"""The network model behind a lab node's ipadm, dladm, ifconfig, ipmpstat and route."""
