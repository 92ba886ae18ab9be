<?xml version="1.0"?>
<?xml-stylesheet type="text/xsl" href="configuration.xsl"?>
<!-- Who may call which protocol. -->

<configuration>
  <property>
    <name>security.client.protocol.acl</name>
    <value>*</value>
    <description>Everybody: "*". Otherwise user,user group,group,
    for example "alice,bob users,wheel".</description>
  </property>

  <property>
    <name>security.qjournal.service.protocol.acl</name>
    <value>${user.of.namenodes} hadoop</value>
    <description>NameNodes.</description>
  </property>

  <property>
    <name>user.of.namenodes</name>
    <value>hdfs</value>
  </property>

  <property>
    <name>security.interqjournal.service.protocol.acl</name>
    <value>*</value>
  </property>

  <property>
    <name>security.zkfc.protocol.acl</name>
    <value>*</value>
  </property>
</configuration>
