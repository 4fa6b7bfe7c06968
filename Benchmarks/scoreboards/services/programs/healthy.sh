# Succeeds if the service has completed some work in the last six seconds.
test "$(find /tmp/progress -mmin -0.1)"
