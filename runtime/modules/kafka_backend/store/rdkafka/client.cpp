// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/rdkafka/client.hpp"

#include <array>
#include <chrono>
#include <future>
#include <thread>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"

namespace sluice::store::kafka {

namespace {

constexpr std::chrono::seconds kCloseWait{3};
constexpr int kAwaitSliceMs = 100;

}  // namespace

void Client::install_callbacks(rd_kafka_conf_t* conf, State& state) {
  rd().conf_set_opaque(conf, &state);
  rd().conf_set_log_cb(conf, [](const rd_kafka_t*, int, const char* facility, const char* text) {
    logging::Logger().debug("librdkafka: {} {}", facility, text);
  });
  rd().conf_set_events(conf, RD_KAFKA_EVENT_ERROR | (state.callbacks.deliveries ? RD_KAFKA_EVENT_DR : 0));
  rd().conf_set_background_event_cb(conf, [](rd_kafka_t*, rd_kafka_event_t* event, void* opaque) {
    const Handle<rd_kafka_event_t> owned(event);
    const State& self = *static_cast<State*>(opaque);
    if (rd().event_type(event) == RD_KAFKA_EVENT_DR) self.callbacks.deliveries(event);
    if (rd().event_type(event) == RD_KAFKA_EVENT_ERROR)
      self.connection->note_client_error(rd().event_error(event), rd().event_error_string(event));
  });
  if (!state.callbacks.rebalance) return;
  rd().conf_set_rebalance_cb(conf, [](rd_kafka_t* handle, rd_kafka_resp_err_t event, rd_kafka_topic_partition_list_t* list, void* opaque) {
    static_cast<State*>(opaque)->callbacks.rebalance(handle, event, list);
  });
}

Result<Client> Client::open(std::shared_ptr<Connection> connection, rd_kafka_type_t type, Properties role, Callbacks callbacks) {
  SLUICE_TRY(auto owned_conf, connection->make_conf(std::move(role)));
  auto state = std::make_unique<State>(State{std::move(connection), std::move(callbacks)});
  rd_kafka_conf_t* const conf = owned_conf.release();
  install_callbacks(conf, *state);
  std::array<char, 512> reason{};
  state->handle.reset(rd().create(type, conf, reason.data(), reason.size()));
  if (!state->handle) {
    rd().conf_destroy(conf);  // rd_kafka_new takes it only on success
    return fail(Errc::kSetup, fmt::format("cannot create a Kafka client: {}", reason.data()));
  }
  const Handle<rd_kafka_queue_t> events(rd().queue_get_main(state->handle.get()));
  const Handle<rd_kafka_queue_t> background(rd().queue_get_background(state->handle.get()));
  rd().queue_forward(events.get(), background.get());
  return Client(std::move(state));
}

// Closing cannot be interrupted and takes a minute if a broker hangs. It then finishes on a thread that owns all it uses.
Client::~Client() {
  if (!state_) return;
  const bool reachable = connection().check().has_value();
  std::packaged_task<void()> close([state = std::move(state_)]() mutable {
    if (state->callbacks.rebalance) rd().consumer_close(state->handle.get());
    rd().queue_forward(Handle<rd_kafka_queue_t>(rd().queue_get_main(state->handle.get())).get(), nullptr);
    state.reset();
  });
  const std::future<void> closed = close.get_future();
  std::jthread thread(std::move(close));
  if (!reachable || closed.wait_for(kCloseWait) == std::future_status::timeout) thread.detach();  // style-allow: see above
}

Result<Handle<rd_kafka_topic_t>> Client::topic(const std::string& name, const std::string& compression) const {
  rd_kafka_topic_conf_t* conf = nullptr;
  if (!compression.empty()) {
    conf = rd().default_topic_conf_dup(get());
    rd().topic_conf_set(conf, "compression.codec", compression.c_str(), nullptr, 0);
  }
  Handle<rd_kafka_topic_t> opened(rd().topic_new(get(), name.c_str(), conf));
  if (!opened) return fail(connection().error("open Kafka topic " + name, rd().last_error()));
  return opened;
}

Result<Handle<const rd_kafka_metadata_t>> Client::metadata(rd_kafka_topic_t* topic, int timeout_ms) const {
  const rd_kafka_metadata_t* reply = nullptr;
  if (const auto code = rd().metadata(get(), topic == nullptr ? 1 : 0, topic, &reply, timeout_ms))
    return fail(connection().error("reach Kafka", code));
  Handle<const rd_kafka_metadata_t> owned(reply);
  if (topic == nullptr) return owned;
  const auto code = reply->topic_cnt == 1 ? reply->topics->err : RD_KAFKA_RESP_ERR__PARTIAL;
  if (code) return fail(connection().error(fmt::format("describe Kafka topic {}", rd().topic_name(topic)), code));
  return owned;
}

Result<Handle<rd_kafka_event_t>> Client::await(rd_kafka_queue_t* queue, std::string_view action) const {
  for (int waited = 0; waited < 2 * kRequestTimeoutMs; waited += kAwaitSliceMs) {
    SLUICE_CHECK(connection().check());
    Handle<rd_kafka_event_t> reply(rd().queue_poll(queue, kAwaitSliceMs));
    if (!reply) continue;
    if (const auto code = rd().event_error(reply.get())) return fail(connection().error(action, code));
    return reply;
  }
  return fail(connection().error(action, RD_KAFKA_RESP_ERR__TIMED_OUT));
}

}  // namespace sluice::store::kafka
