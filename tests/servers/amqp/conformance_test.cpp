// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/fault_proxy.hpp>

#include "connectors/sinks/amqp_sink/src/amqp_sink.hpp"
#include "connectors/sources/amqp_source/src/amqp_source.hpp"
#include "tests/servers/queues/test_broker.hpp"

namespace sluice::amqp {
namespace {

using namespace sluice::testing;

struct TestQueue : TestBroker {
  TestQueue() { declare(); }
  amqp_queue_declare_ok_t declare() {
    amqp_queue_declare_t method{};
    method.queue = bytes_of(name);
    method.durable = 1;
    return decoder.arguments<amqp_queue_declare_ok_t>(client.call(AMQP_QUEUE_DECLARE_METHOD, method));
  }
  std::uint32_t ready() { return declare().message_count; }
  void fill() {
    client.call(AMQP_CONFIRM_SELECT_METHOD, amqp_confirm_select_t{});
    for (const std::string& row : test_rows()) {
      client.publish("", name, std::string(2, '\0'), row);
      (void)client.receive();
    }
  }
  // Moves the queue's messages to `taken`.
  void take() {
    for (std::uint32_t count = ready(); count > 0; --count) {
      taken.push_back(client.call(AMQP_BASIC_GET_METHOD, amqp_basic_get_t{.ticket = 0, .queue = bytes_of(name), .no_ack = 1}).body);
    }
  }
  [[nodiscard]] std::string config_for(std::string_view setting, const std::string& address) const {
    return fmt::format(R"({{"address":"{}","username":"sluice","password":"{}","timeout":"1m","{}":"{}"}})", address,
                       test_variable("PASSWORD"), setting, name);
  }
  [[nodiscard]] std::string source_config() const { return config(fmt::format(R"("queue":"{}")", name)); }

  Client client{parse_config<SourceSettings>(source_config()), context};
  Decoder decoder;
  std::vector<std::string> taken;
};

template <typename Subject>
struct Proxied : WithProxy<Subject> {
  Proxied() { this->proxy_.forward_to("127.0.0.1", static_cast<std::uint16_t>(std::stoi(test_variable("PORT")))); }

  TestQueue queue;
};

// The broker pushes messages, so a poll makes no request that could hang.
struct Reader : Proxied<SourceSubjectOf<AmqpSource, kNoFailures | kNoUnreadable | kNoHanging>> {
  std::string config() const override { return queue.config_for("queue", proxy_.address()); }
  std::vector<std::string> rows() override { return test_rows(); }
  // The rows come after `open`, so that they pass the proxy after a case has set its fault.
  void wait_for_rows() override {
    if (!std::exchange(is_filled, true)) queue.fill();
    for (int attempt = 0; attempt < 600; ++attempt) {
      const amqp_queue_declare_ok_t state = queue.declare();
      std::this_thread::sleep_for(Duration{20});  // nothing tells when a delivery has reached the source's socket
      if (state.message_count == 0 || state.consumer_count == 0) return;
    }
  }

  bool is_filled = false;
};
SLUICE_SOURCE_CONFORMANCE(AmqpSourceConformance, Reader);

struct Writer : Proxied<SinkSubjectOf<AmqpSink, kNoFailures | kNoRefusals>> {
  std::string config() const override { return queue.config_for("routing_key", proxy_.address()); }
  std::vector<std::string> stored() override {
    queue.take();
    return queue.taken;
  }
};
SLUICE_SINK_CONFORMANCE(AmqpSinkConformance, Writer);

TEST(AmqpSource, AcknowledgesOnlyWhatTheLogHas) {
  TestQueue queue;
  queue.fill();
  std::vector<std::string> unstored = test_rows();
  {
    SourceOf<AmqpSource> source;
    ASSERT_FALSE(source->open(queue.source_config()));
    next_batch(*source, 5);
    ASSERT_FALSE(source->nack());
    unstored.erase(unstored.begin(), unstored.begin() + std::ssize(next_batch(*source, 3)));
    ASSERT_FALSE(source->ack());
    next_batch(*source, 2);
  }
  for (int attempt = 0; attempt < 600 && queue.ready() == 0; ++attempt) std::this_thread::sleep_for(Duration{100});
  queue.take();
  EXPECT_EQ(queue.taken, unstored);
}

TEST(AmqpSource, FinishesAOneOffJobAfterTheLastMessage) {
  TestQueue queue;
  queue.fill();
  expect_finish_after_the_last_row<AmqpSource>(queue.source_config());
}

// A sink that cannot keep up stops the polls. The broker drops a connection after three heartbeat intervals, here of one second.
TEST(AmqpSource, KeepsItsConnectionWhileItIsNotPolled) {
  TestQueue queue;
  queue.fill();
  SourceOf<AmqpSource> source;
  std::string config = queue.source_config();
  ASSERT_FALSE(source->open(config.replace(config.find("\"1m\""), 4, "\"2s\"")));
  std::size_t records = next_batch(*source, 5).size();
  std::this_thread::sleep_for(std::chrono::seconds(8));
  ASSERT_FALSE(source->ack());
  while (records < test_rows().size()) {
    records += next_batch(*source).size();
    ASSERT_FALSE(source->ack());
  }
  EXPECT_FALSE(source->poll({.wait = Duration{100}}).failure);
  EXPECT_EQ(queue.ready(), 0U);
}

}  // namespace
}  // namespace sluice::amqp
