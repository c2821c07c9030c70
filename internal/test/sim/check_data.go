package sim

func (k *checker) applied(*server, *write) {}

func (k *checker) reset(*server) { clear(k.numbered) }
