// SPDX-License-Identifier: Apache-2.0
// The conformance cases that break connections pass correct connectors, and name the mistake of faulty ones.
#include <gmock/gmock.h>

#include <system_error>

#include <sluice/testing/conformance.hpp>

namespace sluice::testing::reconnection_test {
namespace {

using ::testing::_;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// What the connector under test does, and its server.
struct Behaviour {
  std::function<void()> on_connect_error = [] { throw; };
  std::function<void()> on_request_error = [] { throw; };
  bool reconnects = false;  // before every request
  bool bypasses = false;
  bool advances_first = false;
  FakeConnection* connection = nullptr;
  std::vector<std::string> stored = {};

  void connect() const {
    try {
      if (!bypasses) connection->connect();
    } catch (const std::system_error&) {
      on_connect_error();
    }
  }
  void request(const std::function<void()>& execute) const {
    if (bypasses) return execute();
    try {
      if (reconnects) connection->connect();
      connection->send();
      execute();
      connection->receive();
    } catch (const std::system_error&) {
      on_request_error();
    }
  }
} behaviour;

template <typename Base, bool drains = false>
struct Bare : Base {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "connected", .summary = "Connects in open", .drains = drains};
  Bare(Config /*config*/, Context& /*context*/) {}
};

void store(const Batch& batch) {
  for (const Record& record : batch) behaviour.stored.emplace_back(record.payload_or_empty());
}

struct DirectSink : Bare<Sink> {
  using Bare::Bare;
  void open() override { behaviour.connect(); }
  void write(const Batch& batch, WriteResult& result) override {
    behaviour.request([&] { store(batch); });
    result.deliver_all();
  }
};

struct BufferedSink : DirectSink {
  using DirectSink::DirectSink;
  void write(const Batch& batch, WriteResult& result) override {
    for (const Record& record : batch) buffer.emplace_back(record.payload_or_empty());
    result.accept_all();
  }
  void flush(FlushResult& /*result*/) override {
    const auto sent = behaviour.advances_first ? std::exchange(buffer, {}) : buffer;
    if (!sent.empty()) behaviour.request([&] { behaviour.stored.insert(behaviour.stored.end(), sent.begin(), sent.end()); });
    buffer.clear();
  }
  std::vector<std::string> buffer;
};

struct CompletingSink : Bare<AsyncSink> {
  using Bare::Bare;
  void open() override { behaviour.connect(); }
  void submit(const Batch& batch, Completion completion) override {
    try {
      behaviour.request([&] { store(batch); });
      completion.deliver_rest();
    } catch (const OutcomeError& error) {
      completion.fail_rest(error.outcome());
    }
  }
};

constexpr int kRows = 12;

template <bool drains>
struct RowSource : Bare<Source, drains> {
  using Bare<Source, drains>::Bare;
  void open(std::optional<std::string_view> state) override {
    next = std::stoi(std::string(state.value_or("0")));
    behaviour.connect();
  }
  void poll(const PollRequest& /*request*/, SourceWriter& writer) override {
    if (next == kRows) return;
    const std::string row = std::to_string(next);
    after = next + 1;
    if (behaviour.advances_first) next = after;
    behaviour.request([&] {
      (void)writer.append({.payload = row});
      writer.set_state(std::to_string(after));
    });
  }
  void on_result(std::uint64_t /*batch_id*/, BatchResult /*result*/) override { next = after; }
  int next = 0;
  int after = 0;
};

template <typename Base>
struct Impatient : WithFakeConnection<Base> {
  Impatient() { behaviour.connection = &this->connection_; }
  std::chrono::milliseconds reach_max() const override { return {}; }
};

// The finding of each case, or "": an idle disconnect, a disconnect during a call, and a start with the server down.
template <typename Subject>
Findings findings_of(auto cases, const Behaviour& given) {
  Findings all;
  for (const auto& one : cases_for<Subject>(cases)) {
    if ((one.not_with & kNoConnectionFaults) == 0) continue;
    behaviour = given;
    Subject subject;
    const Findings findings = one.run(subject);
    all.push_back(findings.empty() ? "" : findings.front());
  }
  EXPECT_EQ(all.size(), 3U);
  return all;
}

template <typename T = DirectSink>
Findings check_sink(const Behaviour& given) {
  struct Subject : Impatient<SinkSubjectOf<T>> {
    std::vector<std::string> stored() override { return behaviour.stored; }
  };
  return findings_of<Subject>(sink_cases(), given);
}

template <bool drains = false>
Findings check_source(const Behaviour& given) {
  struct Subject : Impatient<SourceSubjectOf<RowSource<drains>>> {
    std::vector<std::string> rows() override {
      std::vector<std::string> all;
      while (all.size() < kRows) all.push_back(std::to_string(all.size()));
      return all;
    }
  };
  return findings_of<Subject>(source_cases(), given);
}

template <typename Error>
void throws() {
  throw Error("test.connection", "the connection is dead");
}

auto both_disconnects(const char* text) {
  return ElementsAre(HasSubstr(text), HasSubstr(text), "");
}

TEST(ConnectionCases, PassConnectorsWithoutReconnectionCode) {
  for (const Behaviour& given :
       {Behaviour{}, Behaviour{.on_request_error = throws<ConnectorError>}, Behaviour{.on_connect_error = [] {}}}) {
    EXPECT_THAT(check_sink(given), Each(""));
    EXPECT_THAT(check_sink<BufferedSink>(given), Each(""));
    EXPECT_THAT(check_sink<CompletingSink>(given), Each(""));
    EXPECT_THAT(check_source(given), Each(""));
  }
}

TEST(ConnectionCases, CatchASwallowedError) {
  const Behaviour swallows{.on_request_error = [] {}};
  EXPECT_THAT(check_sink(swallows), both_disconnects("record 5 was lost"));
  EXPECT_THAT(check_sink<BufferedSink>(swallows), both_disconnects("record 5 was lost"));
  EXPECT_THAT(check_source(swallows), both_disconnects("never arrives, and the connector reports no error"));
}

TEST(ConnectionCases, CatchARecordErrorForADeadConnection) {
  EXPECT_THAT(check_sink({.on_request_error = throws<RecordError>}), both_disconnects("dead-letters a valid record"));
  EXPECT_THAT(check_sink<CompletingSink>({.on_request_error = throws<RecordError>}), both_disconnects("dead-letters a valid record"));
  EXPECT_THAT(check_source({.on_request_error = throws<RecordError>}), Each("")) << "in poll, it counts as a connector error";
}

TEST(ConnectionCases, CatchAnErrorThatStopsTheConnector) {
  for (const auto check : {check_sink<>, check_source<>}) {
    EXPECT_THAT(check({.on_request_error = throws<FatalError>}), both_disconnects("stops the connector"));
    EXPECT_THAT(check({.on_request_error = [] { throw std::logic_error("closed"); }}), both_disconnects("stops the connector"));
    EXPECT_THAT(check({.on_connect_error = [] { throw ConfigError("/url", "refused"); }}), ElementsAre("", "", HasSubstr("stops the")));
  }
}

TEST(ConnectionCases, CatchErrorsAfterWhichTheDaemonDoesNotReconnect) {
  const auto throttled = [] { throw ConnectorError("test.connection", "dead", {.retry_after = Duration(1)}); };
  for (void (*error)() : {&throws<AmbiguousError>, &throws<TransientError>, +throttled}) {
    EXPECT_THAT(check_sink({.on_request_error = error}), both_disconnects("reconnects only after a ConnectorError"));
    EXPECT_THAT(check_sink({.on_request_error = error, .reconnects = true}), Each(""));
  }
}

TEST(ConnectionCases, CatchAConnectorThatAdvancesBeforeItsRequest) {
  const Behaviour hasty{.on_request_error = throws<ConnectorError>, .reconnects = true, .advances_first = true};
  EXPECT_THAT(check_sink<BufferedSink>(hasty), ElementsAre(_, HasSubstr("record 5 was lost"), _));
  EXPECT_THAT(check_source(hasty), ElementsAre(_, HasSubstr("the row \"0\" never arrives"), _));
}

TEST(ConnectionCases, NeverReopenASourceThatDrains) {
  const auto lost = [] { throw ConnectorError("test.connection", "lost"); };
  EXPECT_THAT(check_source<true>({.on_request_error = lost}), both_disconnects("must reconnect by itself"));
  EXPECT_THAT(check_source<true>({.on_request_error = lost, .reconnects = true}), Each(""));
}

TEST(ConnectionCases, FailIfTheyBreakNothing) {
  EXPECT_THAT(check_sink({.bypasses = true}), Each(HasSubstr("bypasses")));
  EXPECT_THAT(check_source({.bypasses = true}), Each(HasSubstr("bypasses")));
}

TEST(LibraryError, RepeatsUntilAHalfUpdatedSourceIsReopened) {
  FakeConnection connection;
  behaviour = {.reconnects = true, .advances_first = true, .connection = &connection};
  SourceOf<RowSource<false>> source;
  ASSERT_FALSE(source->open());
  connection.lose_next_request();
  for (int i = 0; i < 2; ++i) EXPECT_EQ(source->poll().failure.value().code, "plugin.library_error");
  ASSERT_FALSE(source->close());
  ASSERT_FALSE(source->open());
  EXPECT_EQ(source->poll().records.at(0).payload, "0");
}

TEST(LibraryError, IsFatalInASourceThatCannotBeReopened) {
  FakeConnection connection;
  behaviour = {.advances_first = true, .connection = &connection};
  SourceOf<RowSource<true>> source;
  ASSERT_FALSE(source->open());
  connection.lose_next_request();
  EXPECT_EQ(source->poll().failure.value().outcome_class, OutcomeClass::kFatal);
}

TEST(LibraryError, IsFatalInValidationAndMigration) {
  struct Unreadable : RowSource<false> {
    struct Config {
      static void bind(Binding<Config>& /*b*/) {}
      void validate() const { throw std::runtime_error("an invalid pattern"); }
    };
    Unreadable(Config /*config*/, Context& context) : RowSource({}, context) {}
    static std::string migrate_state(std::uint32_t /*version*/, std::string_view /*state*/) { throw std::runtime_error("a corrupt state"); }
  };
  SourceOf<Unreadable> source;
  for (const auto& failure : {source->migrate_state(0, "").second, source->open()}) {
    EXPECT_EQ(failure.value().code, "plugin.exception");
    EXPECT_EQ(failure.value().outcome_class, OutcomeClass::kFatal);
  }
}

}  // namespace
}  // namespace sluice::testing::reconnection_test
