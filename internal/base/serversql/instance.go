package serversql

// Instance reads topology.Server.Instance on either flavor, as the probes do.
const Instance = "SELECT CONCAT(@@hostname,':',@@port,' ',@@datadir) AS instance"
