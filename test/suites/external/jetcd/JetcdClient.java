import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.Election;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.auth.Permission;
import io.etcd.jetcd.election.LeaderResponse;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.CompactOption;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;
import io.grpc.stub.StreamObserver;
import java.io.ByteArrayOutputStream;
import java.util.HashSet;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * Uses every part of jetcd against one member, whose client URL is the argument. Prints `ok PART` for each part. What is not as
 * etcd's API says ends the program with an exception.
 */
public class JetcdClient {
  private static final long TIMEOUT_SECONDS = 30;

  private interface Part {
    void run(Client client) throws Exception;
  }

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  private static <T> T get(CompletableFuture<T> future) throws Exception {
    return future.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  private static void same(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + expected + ", got " + actual);
    }
  }

  /** What the server says when it refuses a call. */
  private static String refusal(CompletableFuture<?> future) throws Exception {
    try {
      get(future);
    } catch (ExecutionException refused) {
      return String.valueOf(refused.getCause().getMessage());
    }
    throw new AssertionError("the call was not refused");
  }

  private static void keys(Client client) throws Exception {
    KV kv = client.getKVClient();
    long first = get(kv.put(bytes("kv/a"), bytes("1"))).getHeader().getRevision();
    var previous = get(kv.put(bytes("kv/a"), bytes("2"), PutOption.builder().withPrevKV().build()));
    same("1", previous.getPrevKv().getValue().toString(UTF_8));
    get(kv.put(bytes("kv/b"), bytes("3")));
    same("2", get(kv.get(bytes("kv/a"))).getKvs().get(0).getValue().toString(UTF_8));
    var before = GetOption.builder().withRevision(first).build();
    same("1", get(kv.get(bytes("kv/a"), before)).getKvs().get(0).getValue().toString(UTF_8));
    var descending = GetOption.builder().isPrefix(true).withLimit(1)
        .withSortField(GetOption.SortTarget.KEY).withSortOrder(GetOption.SortOrder.DESCEND).build();
    var page = get(kv.get(bytes("kv/"), descending));
    same("kv/b", page.getKvs().get(0).getKey().toString(UTF_8));
    same(true, page.isMore());
    same(2L, page.getCount());
    long revision = get(kv.delete(bytes("kv/"), DeleteOption.builder().isPrefix(true).build()))
        .getHeader().getRevision();
    get(kv.compact(revision, CompactOption.builder().withCompactPhysical(true).build()));
    same(true, refusal(kv.get(bytes("kv/a"), before)).contains("required revision has been compacted"));
  }

  private static void transactions(Client client) throws Exception {
    KV kv = client.getKVClient();
    var isNew = new Cmp(bytes("txn"), Cmp.Op.EQUAL, CmpTarget.version(0));
    var put = Op.put(bytes("txn"), bytes("x"), PutOption.DEFAULT);
    var read = Op.get(bytes("txn"), GetOption.DEFAULT);
    same(true, get(kv.txn().If(isNew).Then(put).Else(read).commit()).isSucceeded());
    var second = get(kv.txn().If(isNew).Then(put).Else(read).commit());
    same(false, second.isSucceeded());
    same("x", second.getGetResponses().get(0).getKvs().get(0).getValue().toString(UTF_8));
    var nested = Op.txn(new Cmp[] {isNew}, new Op[] {put}, new Op[] {Op.delete(bytes("txn"), DeleteOption.DEFAULT)});
    get(kv.txn().Then(nested).commit());
    same(0L, get(kv.get(bytes("txn"))).getCount());
  }

  private static void watches(Client client) throws Exception {
    KV kv = client.getKVClient();
    long start = get(kv.put(bytes("w/0"), bytes("before"))).getHeader().getRevision();
    BlockingQueue<WatchEvent> events = new LinkedBlockingQueue<>();
    BlockingQueue<Throwable> errors = new LinkedBlockingQueue<>();
    var option = WatchOption.builder().isPrefix(true).withRevision(start).withPrevKV(true).withProgressNotify(true).build();
    var listener = Watch.listener(response -> events.addAll(response.getEvents()), errors::add);
    try (var watcher = client.getWatchClient().watch(bytes("w/"), option, listener)) {
      get(kv.put(bytes("w/0"), bytes("after")));
      get(kv.delete(bytes("w/0")));
      same("before", events.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS).getKeyValue().getValue().toString(UTF_8));
      same("before", events.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS).getPrevKV().getValue().toString(UTF_8));
      same(WatchEvent.EventType.DELETE, events.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS).getEventType());
      same(0, errors.size());
    }
  }

  private static void leases(Client client) throws Exception {
    var leases = client.getLeaseClient();
    long id = get(leases.grant(60)).getID();
    get(client.getKVClient().put(bytes("leased"), bytes("x"), PutOption.builder().withLeaseId(id).build()));
    same(60L, get(leases.keepAliveOnce(id)).getTTL());
    var life = get(leases.timeToLive(id, LeaseOption.builder().withAttachedKeys().build()));
    same(60L, life.getGrantedTTL());
    same("leased", life.getKeys().get(0).toString(UTF_8));
    BlockingQueue<Long> kept = new LinkedBlockingQueue<>();
    try (var keeping = leases.keepAlive(id, observer(response -> kept.add(response.getTTL())))) {
      same(60L, kept.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS));
    }
    get(leases.revoke(id));
    same(0L, get(client.getKVClient().get(bytes("leased"))).getCount());
    same(true, refusal(leases.revoke(id)).contains("requested lease not found"));
  }

  private static StreamObserver<LeaseKeepAliveResponse> observer(java.util.function.Consumer<LeaseKeepAliveResponse> onNext) {
    return new StreamObserver<>() {
      @Override
      public void onNext(LeaseKeepAliveResponse response) {
        onNext.accept(response);
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {}
    };
  }

  private static void locks(Client client) throws Exception {
    long first = get(client.getLeaseClient().grant(60)).getID();
    long second = get(client.getLeaseClient().grant(60)).getID();
    var held = get(client.getLockClient().lock(bytes("lock"), first)).getKey();
    var waiting = client.getLockClient().lock(bytes("lock"), second);
    same(false, waiting.isDone());
    get(client.getLockClient().unlock(held));
    same(true, get(waiting).getKey().toString(UTF_8).startsWith("lock/"));
    get(client.getLeaseClient().revoke(second));
    get(client.getLeaseClient().revoke(first));
  }

  private static void elections(Client client) throws Exception {
    Election election = client.getElectionClient();
    BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    election.observe(bytes("election"), new Election.Listener() {
      @Override
      public void onNext(LeaderResponse response) {
        seen.add(response.getKv().getValue().toString(UTF_8));
      }

      @Override
      public void onError(Throwable error) {}

      @Override
      public void onCompleted() {}
    });
    long lease = get(client.getLeaseClient().grant(60)).getID();
    var leader = get(election.campaign(bytes("election"), lease, bytes("one"))).getLeader();
    same("one", seen.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS));
    get(election.proclaim(leader, bytes("two")));
    same("two", seen.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS));
    same("two", get(election.leader(bytes("election"))).getKv().getValue().toString(UTF_8));
    get(election.resign(leader));
    refusal(election.leader(bytes("election")));
    get(client.getLeaseClient().revoke(lease));
  }

  private static void maintenance(Client client, String url) throws Exception {
    var maintenance = client.getMaintenanceClient();
    var status = get(maintenance.statusMember(url));
    same(true, status.getDbSize() > 0);
    same(true, status.getVersion().startsWith("3."));
    var members = get(client.getClusterClient().listMember()).getMembers();
    same(List.of(status.getHeader().getMemberId()), members.stream().map(member -> member.getId()).toList());
    same(0, get(maintenance.listAlarms()).getAlarms().size());
    same(get(maintenance.hashKV(url, 0)).getHash(), get(maintenance.hashKV(url, 0)).getHash());
    get(maintenance.defragmentMember(url));
    var snapshot = new ByteArrayOutputStream();
    long written = get(maintenance.snapshot(snapshot));
    same((long) snapshot.size(), written);
    same(true, written > 0);
  }

  private static void users(Client client, String url) throws Exception {
    var auth = client.getAuthClient();
    for (String name : List.of("root", "reader")) {
      get(auth.userAdd(bytes(name), bytes("secret")));
      get(auth.roleAdd(bytes(name)));
      get(auth.userGrantRole(bytes(name), bytes(name)));
    }
    get(auth.roleGrantPermission(bytes("reader"), bytes("r/"), bytes("r0"), Permission.Type.READ));
    get(auth.authEnable());
    try (var root = as("root", url); var reader = as("reader", url)) {
      get(root.getKVClient().put(bytes("r/a"), bytes("x")));
      same(1L, get(reader.getKVClient().get(bytes("r/a"))).getCount());
      same(true, refusal(reader.getKVClient().put(bytes("r/a"), bytes("y"))).contains("permission denied"));
      same(List.of("reader", "root"), get(root.getAuthClient().userList()).getUsers());
      get(root.getAuthClient().authDisable());
    }
  }

  private static Client as(String user, String url) {
    return Client.builder().endpoints(url).user(bytes(user)).password(bytes("secret")).build();
  }

  private static void play(Client client, String name, Part part) throws Exception {
    part.run(client);
    System.out.println("ok " + name);
  }

  /** One session of test/suites/interop/clients/redirection.test.ts: a name, then client URLs. */
  private static void session(String name, String urls) {
    try {
      Client client = SESSION_CLIENTS.get(urls);
      if (client == null) {
        client = Client.builder().endpoints(urls.split(",")).loadBalancerPolicy("round_robin").build();
        SESSION_CLIENTS.put(urls, client);
        // Wait until the client is connected to every endpoint.
        for (var seen = new HashSet<Long>(); seen.size() < urls.split(",").length; ) {
          seen.add(get(client.getKVClient().get(bytes(name))).getHeader().getMemberId());
        }
      }
      if (name.startsWith("serializable")) {
        get(client.getKVClient().get(bytes(name), GetOption.builder().withSerializable(true).build()));
      } else {
        var changed = new CompletableFuture<Boolean>();
        if (name.startsWith("watch")) {
          var created = new CompletableFuture<Boolean>();
          client.getWatchClient().watch(bytes(name + 0), WatchOption.builder().withCreateNotify(true).build(),
              response -> (response.getEvents().isEmpty() ? created : changed).complete(true),
              (Throwable failure) -> changed.completeExceptionally(failure));
          get(created);
        }
        for (int round = 0; round < 6; round++) {
          get(client.getKVClient().put(bytes(name + round), bytes("")));
          same(1L, get(client.getKVClient().get(bytes(name + round))).getKvs().get(0).getVersion());
        }
        if (name.startsWith("watch")) get(changed);
      }
      System.out.println(name + " ok");
    } catch (Throwable failure) {
      System.out.println(name + " " + failure);
    }
  }

  /** One client for each list of URLs. */
  private static final ConcurrentHashMap<String, Client> SESSION_CLIENTS = new ConcurrentHashMap<>();

  public static void main(String[] args) throws Exception {
    if (args[0].equals("driver")) {
      Driver.run();
      System.exit(0);
    }
    if (args[0].equals("sessions")) {
      for (var input = new Scanner(System.in); input.hasNext(); ) {
        String name = input.next();
        String urls = input.next();
        new Thread(() -> session(name, urls)).start();
      }
      System.exit(0);
    }
    String url = args[0];
    try (Client client = Client.builder().endpoints(url).build()) {
      play(client, "kv", JetcdClient::keys);
      play(client, "txn", JetcdClient::transactions);
      play(client, "watch", JetcdClient::watches);
      play(client, "lease", JetcdClient::leases);
      play(client, "lock", JetcdClient::locks);
      play(client, "election", JetcdClient::elections);
      play(client, "maintenance", connected -> maintenance(connected, url));
      play(client, "auth", connected -> users(connected, url));
    }
    // What an observer of an election leaves behind would hold the program.
    System.exit(0);
  }
}
