# The address of the broker, a three-node RabbitMQ cluster that you deploy yourself, for example
# with its operator. Use the settings in deploy/rabbitmq.d/rabbitmq.conf and the plugins in
# deploy/rabbitmq.d/enabled_plugins; KEDA needs the management plugin. Passwords belong in Secrets
# (see README.md), never in this file.
apiVersion: v1
kind: ConfigMap
metadata:
  name: gavel-broker
  namespace: gavel
data:
  gateway-urls: amqps://gavel-gateway@rabbitmq-0.rabbitmq-nodes.rabbitmq:5671,amqps://gavel-gateway@rabbitmq-1.rabbitmq-nodes.rabbitmq:5671,amqps://gavel-gateway@rabbitmq-2.rabbitmq-nodes.rabbitmq:5671
  judgehost-urls: amqps://gavel-judgehost@rabbitmq-0.rabbitmq-nodes.rabbitmq:5671,amqps://gavel-judgehost@rabbitmq-1.rabbitmq-nodes.rabbitmq:5671,amqps://gavel-judgehost@rabbitmq-2.rabbitmq-nodes.rabbitmq:5671
  # The CA that signed the broker's certificate.
  ca.pem: ""
