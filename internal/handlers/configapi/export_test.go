package configapi

var ConfigsBytes = configsBytes
