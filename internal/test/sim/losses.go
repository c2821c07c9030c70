package sim

// The causes of a lost write that are no exemptions.
const (
	lossOutsideGuarantee = "no guarantee (asynchronous, or several primary monitors allowed)"
	lossUnexplained      = "unexplained"
)

// judging charges the exemptions to a write until the returned function is called.
func (k *checker) judging(w *write) (done func()) {
	before := k.judged
	k.judged = w
	return func() { k.judged = before }
}

// countLosses counts the confirmed writes that the last primary lacks, by the exemption that excused each.
func (k *checker) countLosses() {
	if k.published == nil || !k.published.publishes() {
		return // an operator has yet to choose the data
	}
	for _, w := range k.writes {
		if !w.acked || k.published.stores(w) {
			continue
		}
		switch {
		case w.excuse != "":
			k.c.stats.Lost[w.excuse]++
		case !k.c.opt.SemiSync || !k.exclusive():
			k.c.stats.Lost[lossOutsideGuarantee]++
		default:
			k.c.w.logf("LOST %s of %s, without an exemption", w.gtid, w.on.name)
			k.c.stats.Lost[lossUnexplained]++
		}
	}
}
