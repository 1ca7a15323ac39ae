import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchResponse;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.zip.CRC32;

/** The driver of test/suites/interop/clients/delivery, whose driver.ts describes the variables and the output. */
class Driver {
  private static ByteSequence variable(String name) {
    return ByteSequence.from(System.getenv(name), UTF_8);
  }

  private static long checksum(KeyValue kv) {
    var sum = new CRC32();
    if (kv != null) sum.update(kv.getValue().getBytes());
    return sum.getValue();
  }

  private static String line(Object kind, KeyValue kv, KeyValue previous) {
    return kind + " " + kv.getKey().toString(UTF_8) + " " + kv.getModRevision() + " "
        + checksum(kv) + " " + checksum(previous) + "\n";
  }

  private static void show(WatchResponse response) {
    var lines = new StringBuilder(response.isCreatedNotify() ? "ready\n" : "");
    for (var event : response.getEvents()) {
      lines.append(line(event.getEventType(), event.getKeyValue(), event.getPrevKV()));
    }
    System.out.print(lines);
  }

  static void run() throws InterruptedException {
    var builder = Client.builder().endpoints(System.getenv("ENDPOINT"));
    if (!variable("USERNAME").isEmpty()) builder.user(variable("USERNAME")).password(variable("PASSWORD"));
    if (!variable("LARGE").isEmpty()) builder.maxInboundMessageSize(Integer.MAX_VALUE);
    Client client = builder.build();
    if (System.getenv("CALL").equals("list")) {
      try {
        var lines = new StringBuilder();
        var option = GetOption.builder().isPrefix(true).build();
        for (var kv : client.getKVClient().get(variable("PREFIX"), option).get().getKvs()) {
          lines.append(line("PUT", kv, null));
        }
        System.out.print(lines);
      } catch (ExecutionException failure) {
        System.out.println("error " + failure.getCause());
      }
      return;
    }
    var option = WatchOption.builder().isPrefix(true).withCreateNotify(true)
        .withRevision(Long.parseLong(System.getenv("REVISION"))).withPrevKV(!variable("PREVIOUS").isEmpty());
    var closed = new CountDownLatch(1);
    // The listener is not told whether the watch continues after an error.
    var listener = Watch.listener(Driver::show, failure -> System.out.println("warning " + failure), closed::countDown);
    client.getWatchClient().watch(variable("PREFIX"), option.build(), listener);
    closed.await();
    System.out.println("closed");
  }
}
