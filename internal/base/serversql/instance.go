package serversql

// Instance reads topology.Server.Instance and ServerID on either flavor, as the probes do.
const Instance = "SELECT CONCAT(@@hostname,':',@@port,' ',@@datadir) AS instance, @@server_id AS server_id"
