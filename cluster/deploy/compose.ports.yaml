# Publishes the nodes on the default endpoints of this host's command line. Add it as a second --file.
services:
  node1:
    ports: ['127.0.0.1:7401:7401']
  node2:
    ports: ['127.0.0.1:7402:7401']
  node3:
    ports: ['127.0.0.1:7403:7401']
