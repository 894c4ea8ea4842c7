# The command line's frame, which `fairlead` and `fairlead-balancer` share.
