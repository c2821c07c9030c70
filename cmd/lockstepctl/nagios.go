package main

import "strings"

// nagiosText makes text safe for a plugin's status line, where | starts the performance data.
func nagiosText(s string) string { return strings.ReplaceAll(clean(s), "|", "/") }
