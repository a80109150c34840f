package produce

const MaxRejectedBatches = maxRejectedBatches
