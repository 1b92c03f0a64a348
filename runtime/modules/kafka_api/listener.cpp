// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/listener.hpp"

#include <deque>

#include <boost/asio/ip/tcp.hpp>

#include "runtime/api/http/access/listen.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/modules/kafka_api/connection.hpp"
#include "runtime/modules/kafka_api/groups/coordinator.hpp"
#include "runtime/modules/kafka_api/groups/handlers/group_handlers.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/time_search.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"

namespace sluice::kafka_api {
namespace {

using Socket = boost::asio::generic::stream_protocol::socket;

constexpr std::size_t kBlockingThreads = 4;
constexpr std::size_t kOpeningMax = 64;     // accepted sockets that wait for their thread
constexpr std::size_t kOverdraftMax = 128;  // sockets that use reserved descriptors while files are synced and closed
constexpr std::chrono::seconds kProduceDrainTimeout{1};
constexpr std::chrono::milliseconds kAcceptRetry{100};
constexpr std::string_view kNeedsUpgrade = "Kafka clients are refused until the feature level is raised; run `sluice cluster upgrade`";

Endpoint to_endpoint(const boost::asio::generic::stream_protocol::endpoint& generic) {
  const boost::asio::ip::tcp::endpoint tcp = http::to_tcp_endpoint(generic);
  const boost::asio::ip::address address = tcp.address();
  const bool is_mapped = address.is_v6() && address.to_v6().is_v4_mapped();
  return {is_mapped ? make_address_v4(boost::asio::ip::v4_mapped, address.to_v6()).to_string() : address.to_string(), tcp.port()};
}

}  // namespace

class Listener::Impl {
 public:
  Impl(Options options, client::Client& client, client::LeaderClient& log, GroupCoordinator& groups)
      : needs_upgrade_(std::move(options.needs_upgrade)),
        sink_groups_(std::move(options.sink_groups)),
        files_(*options.files),
        connections_max_(std::min(options.connections_max, files_.sockets_max())),
        limit_name_(connections_max_ == options.connections_max
                        ? "`kafka_api.max_connections`"
                        : fmt::format("the maximum of {} connections that the limit of open files (ulimit -n) allows", connections_max_)),
        broker_{.client = client,
                .log = log,
                .topics = std::make_shared<Topics>(log),
                .options = options.broker,
                .run_blocking = [this](Task task) { run_blocking(std::move(task)); },
                .run_parallel = [this](Task task) { compressors_->run(std::move(task)); },
                .stop = stop_.get_token()},
        admin_(std::move(options.router), stop_.get_token()),
        search_(client, stop_.get_token()),
        compressors_(std::in_place, options.threads) {
    if (connections_max_ < options.connections_max) logging::Logger().info("Kafka clients are served up to {}", limit_name_);
    context_->on_close = [this] { claim_descriptors(); };
    context_->stale_before = [&groups] { return groups.stale_before(); };
    context_->set_credentials(std::move(options.credentials));
    add_handlers(context_->dispatcher);
    add_group_handlers(context_->dispatcher, broker_, groups, sink_groups_);
    for (std::size_t i = 0; i < options.threads; ++i) loops_.push_back(std::make_shared<EventLoop>(i));
    for (Port& port : options.ports) ports_.emplace_back(std::move(port), loops_.front()->io());
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  ~Impl() {
    // A producer without idempotence would send a stored batch again if it got no response.
    context_->produce_memory.drain(kProduceDrainTimeout);
    stop_.request_stop();
    loops_.front()->post([this] {
      boost::system::error_code ignored;
      for (BoundPort& port : ports_) {
        std::ignore = port.acceptor.close(ignored);
        port.retry_timer.cancel();
      }
    });
    for (const auto& loop : loops_) loop->stop();
    workers_.reset();
    compressors_.reset();
    syncer_.reset();
    context_->dispatcher = {};
  }

  Result<void> listen() {
    const bool has_keys = context_->credentials()->keys.has_value();
    for (BoundPort& port : ports_) {
      const Port& options = *port.options;
      const bool may_be_remote = options.anonymous_role != http::Role::kAnonymous || (has_keys && options.accepts_login);
      SLUICE_CHECK(http::bind_port(port.acceptor, "[kafka_api]", options.address, /*loopback_only=*/!may_be_remote));
      port.number = to_endpoint(port.acceptor.local_endpoint()).port;
    }
    if (!has_feature_level() && needs_upgrade_()) logging::Logger().warn("{}", kNeedsUpgrade);
    loops_.front()->post([this] {
      for (BoundPort& port : ports_) accept(port);
    });
    return {};
  }

  void replace_credentials(const http::Credentials& next) {
    http::Credentials merged = *context_->credentials();
    if (next.certificate) merged.certificate = next.certificate;
    if (next.keys) merged.keys = next.keys;
    context_->set_credentials(std::move(merged));
    for (const auto& loop : loops_) {
      loop->post([loop] {
        for (const auto& connection : loop->connections()) connection->check_key();
      });
    }
  }

  [[nodiscard]] std::uint16_t port_number(std::size_t index) const { return ports_.at(index).number; }
  [[nodiscard]] std::string metrics() const { return context_->counters->expose(); }

 private:
  struct BoundPort {
    BoundPort(Port port, boost::asio::io_context& io)
        : options(std::make_shared<const Port>(std::move(port))), acceptor(io), retry_timer(io) {}

    const std::shared_ptr<const Port> options;
    std::uint16_t number = 0;
    // The first loop's thread uses the next two.
    http::Acceptor acceptor;
    boost::asio::steady_timer retry_timer;
  };

  void add_handlers(Dispatcher& dispatcher) {
    add_produce(dispatcher, broker_, context_->counters);
    add_fetch(dispatcher, broker_, context_->response_memory);
    add_list_offsets(dispatcher, broker_, search_);
    add_offset_for_leader_epoch(dispatcher, broker_);
    add_metadata(dispatcher, broker_);
    add_create_topics(dispatcher, broker_);
    add_delete_topics(dispatcher, broker_, admin_);
    add_create_partitions(dispatcher, broker_, admin_);
    add_delete_records(dispatcher, broker_);
    add_describe_configs(dispatcher, broker_);
    add_alter_configs(dispatcher, broker_);
    add_describe_cluster(dispatcher, broker_);
    add_describe_topics(dispatcher, broker_);
    add_describe_replicas(dispatcher, broker_);
    add_describe_quorum(dispatcher, broker_, admin_);
    add_absent_features(dispatcher);
  }

  void run_blocking(Task task) {
    if (stop_.stop_requested()) return;
    workers_->run([stop = stop_.get_token(), task = std::move(task)]() mutable {
      if (!stop.stop_requested()) task();
    });
  }

  [[nodiscard]] bool has_feature_level() const { return broker_.log.feature_level() >= metadata::FeatureLevel::kNegotiated; }

  void accept(BoundPort& port) {
    if (stop_.stop_requested()) return;
    const std::shared_ptr<EventLoop>& loop = loops_[next_loop_++ % loops_.size()];
    const auto accepted = [this, loop, &port](boost::system::error_code error, Socket socket) {
      if (stop_.stop_requested()) return;
      if (!error) {
        ++opening_;
        loop->post([this, loop, &port, socket = std::move(socket)]() mutable {
          open(loop, port.options, std::move(socket));
          --opening_;
        });
        return free_descriptor_and_accept(port);
      }
      logging::Logger().warn("cannot accept a connection of a Kafka client: {}", error.message());
      accept_later(port);
    };
    port.acceptor.async_accept(boost::asio::any_io_executor(loop->io().get_executor()), accepted);
  }

  void accept_later(BoundPort& port) {
    port.retry_timer.expires_after(kAcceptRetry);
    port.retry_timer.async_wait([this, &port](boost::system::error_code) { free_descriptor_and_accept(port); });
  }

  // Returns whether the file cache has freed a descriptor for every socket.
  bool claim_descriptors() { return files_.leave_to_sockets(opening_ + context_->counters->connections); }

  // Neither cached files nor sockets that are about to be refused may use up the descriptors of the HTTP API.
  void free_descriptor_and_accept(BoundPort& port) {
    if (stop_.stop_requested()) return;
    const std::size_t sockets = opening_ + context_->counters->connections;
    const bool is_covered = claim_descriptors();
    if (is_covered || sockets < covered_sockets_) covered_sockets_ = sockets;
    if (!is_covered && !is_syncing_.exchange(true)) {
      syncer_->run([this, sockets] {
        files_.sync_surplus(kOverdraftMax);
        covered_sockets_ = sockets;
        is_syncing_ = false;
      });
    }
    opening_ < kOpeningMax&& sockets < covered_sockets_ + kOverdraftMax ? accept(port) : accept_later(port);
  }

  void open(const std::shared_ptr<EventLoop>& loop, const std::shared_ptr<const Port>& port, Socket socket) {
    boost::system::error_code peer_error;
    boost::system::error_code local_error;
    Caller caller{
        .peer = to_endpoint(socket.remote_endpoint(peer_error)), .local = to_endpoint(socket.local_endpoint(local_error)), .port = port};
    if (peer_error || local_error) return;
    if (!has_feature_level()) {
      if (needs_upgrade_()) return reject(kNeedsUpgrade);
      return logging::Logger().info("Kafka clients are refused until this node has the cluster's catalog");
    }
    if (context_->counters->connections >= connections_max_ && !evict_anonymous(*loop))
      return reject(fmt::format("a Kafka client was refused because {} is reached", limit_name_));
    std::make_shared<Connection>(loop, context_, std::move(socket), std::move(caller))->start();
  }

  void reject(std::string_view why) {
    ++context_->counters->rejected_connections;
    logging::Logger().warn("{}", why);
  }

  bool evict_anonymous(EventLoop& loop) const {
    const EventLoop::Connections connections = loop.connections();
    const auto oldest = std::ranges::find(connections, false, &Connection::is_logged_in);
    if (oldest != connections.end()) (*oldest)->close(fmt::format("it had not logged in when {} was reached", limit_name_));
    return oldest != connections.end();
  }

  const std::function<bool()> needs_upgrade_;
  const SinkGroups sink_groups_;
  storage::FileCache& files_;
  const std::size_t connections_max_;
  const std::string limit_name_;
  std::atomic<std::size_t> opening_{0};
  std::atomic<std::size_t> covered_sockets_{0};
  std::atomic<bool> is_syncing_{false};
  std::stop_source stop_;
  Broker broker_;
  const TopicAdmin admin_;
  TimeSearch search_;
  std::optional<storage::IoThreads> workers_{std::in_place, kBlockingThreads};
  std::optional<storage::IoThreads> compressors_;
  std::optional<storage::IoThreads> syncer_{std::in_place, std::size_t{1}};
  const std::shared_ptr<ConnectionContext> context_ = std::make_shared<ConnectionContext>();
  std::vector<std::shared_ptr<EventLoop>> loops_;
  std::deque<BoundPort> ports_;
  std::size_t next_loop_ = 0;  // used on the first loop's thread
};

Listener::Listener(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Listener::~Listener() = default;

Result<std::unique_ptr<Listener>> Listener::start(Options options, client::Client& client, client::LeaderClient& log,
                                                  GroupCoordinator& groups) {
  auto impl = std::make_unique<Impl>(std::move(options), client, log, groups);
  SLUICE_CHECK(impl->listen());
  return std::unique_ptr<Listener>(new Listener(std::move(impl)));
}

std::uint16_t Listener::port_number(std::size_t index) const {
  return impl_->port_number(index);
}

void Listener::replace_credentials(const http::Credentials& credentials) {
  impl_->replace_credentials(credentials);
}

std::string Listener::metrics() const {
  return impl_->metrics();
}

}  // namespace sluice::kafka_api
