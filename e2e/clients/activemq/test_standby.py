"""ActiveMQ elects its master by holding a row. With default settings there is one master, and it keeps its messages."""

import socket
import time
import unittest
from contextlib import suppress

from harness.ports import HOST
from harness.servers import Server, pair, shipped_limits
from harness.waiting import wait_for

SECONDS = 300
CLASS_PATH = "/usr/share/activemq/lib/*:/usr/share/activemq/lib/optional/*:/usr/share/java/mariadb-java-client.jar"
CONFIGURATION = """<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans http://www.springframework.org/schema/beans/spring-beans.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
  <bean id="rows" class="org.mariadb.jdbc.MariaDbDataSource">
    <property name="url" value="jdbc:mariadb://{host}:{database}/tidegate?user=app"/>
  </bean>
  <broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}" dataDirectory="{directory}" useJmx="false">
    <persistenceAdapter><jdbcPersistenceAdapter dataSource="#rows"/></persistenceAdapter>
    <transportConnectors><transportConnector uri="stomp://{host}:{port}"/></transportConnectors>
  </broker>
</beans>"""


class Broker(Server):
    """It listens only while it is the master. Its one port serves STOMP."""

    def __init__(self, name, node):
        super().__init__(name)
        self.port = self.mysql_port
        file = self.directory / "activemq.xml"
        values = {"host": HOST, "database": node.mysql_port, "port": self.port, "directory": self.directory}
        file.write_text(CONFIGURATION.format(name=name, **values))
        main = "org.apache.activemq.console.command.ShellCommand"
        self.command = ["java", "-Xmx256m", "-cp", CLASS_PATH, main, "start", f"xbean:file:{file}?validate=false"]

    def is_ready(self):
        with suppress(ConnectionError), socket.create_connection((HOST, self.port)):
            return True
        return False

    def ask(self, frames, last):
        with socket.create_connection((HOST, self.port), timeout=60) as link:
            link.sendall("".join(f"{frame}\0" for frame in ["CONNECT\n\n", *frames]).encode())
            heard = ""
            while last not in heard and (more := link.recv(1 << 16)):
                heard += more.decode()
            return heard


class Standby(unittest.TestCase):
    def test_the_standby_waits_until_the_master_is_killed(self):
        with shipped_limits():
            primary, replica = self.enterContext(pair())
        master = self.enterContext(Broker("master", replica))
        master.wait_ready()
        standby = self.enterContext(Broker("standby", primary))
        sent, end = [], time.monotonic() + SECONDS
        while time.monotonic() < end:
            sent.append(f"order-{len(sent)}.")
            send = f"SEND\ndestination:/queue/orders\npersistent:true\ntransaction:t\n\n{sent[-1]}"
            frames = ["BEGIN\ntransaction:t\n\n", send, "COMMIT\ntransaction:t\nreceipt:done\n\n"]
            self.assertIn("RECEIPT", master.ask(frames, "receipt-id"), master.log()[-2000:])
            self.assertFalse(standby.is_ready(), "both brokers are masters")
            time.sleep(2)
        master.kill()
        wait_for("the standby", standby.is_ready)
        heard = standby.ask(["SUBSCRIBE\ndestination:/queue/orders\n\n"], sent[-1])
        self.assertEqual([heard.count(message) for message in sent], [1] * len(sent))
