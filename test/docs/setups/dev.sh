# The page starts Pawl itself.
set_up() { :; }
