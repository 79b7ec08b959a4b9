"""Tests of overlay networks backed by Consul, etcd or ZooKeeper."""
