// Package inspect owns what a one-off command reads from a server: it connects, reads the replication setup, and finds the
// servers whose binary logs grow until the disk is full.
package inspect
