// SPDX-License-Identifier: Apache-2.0
// Plugins that keep what they were lent: with every rule checked the call says so, and the process lives on.
#include <unistd.h>

#include <array>
#include <optional>
#include <string>

#include "runtime/plugin/contract/checked_plugin.hpp"
#include "runtime/plugin/sink_instance.hpp"
#include "tests/abi/broken/broken_fixture.hpp"

namespace sluice::plugin {
namespace {

using ::testing::HasSubstr;

constexpr client::PartitionRef kBorrowed{GroupId(7)};

}  // namespace

class BorrowingPlugin : public BrokenPlugin {
 protected:
  BorrowingPlugin() {
    payload_ = "an order";
    record_.struct_size = sizeof record_;
    record_.flags = SLUICE_RECORD_HAS_PAYLOAD;
    record_.payload = {reinterpret_cast<const std::uint8_t*>(payload_.data()), payload_.size()};
    batch_.struct_size = sizeof batch_;
    batch_.record_stride = sizeof record_;
    batch_.record_count = 1;
    batch_.records = &record_;
  }
  [[nodiscard]] CallResult<std::unique_ptr<SinkInstance>> create() {
    return SinkInstance::create(contract::hold_to_contract(loaded("borrows")), "", {.connector_key = "borrower"});
  }
  [[nodiscard]] std::unique_ptr<SinkInstance> open(const std::string& config) {
    auto sink = create();
    EXPECT_TRUE(sink.has_value()) << sink.error().text;
    EXPECT_TRUE((*sink)->open(config, {}).has_value());
    const Assignment assignment{
        .ref = kBorrowed, .topic = {"orders", "events"}, .partition = {}, .incarnation = {}, .epoch = {}, .committed_next = {}};
    EXPECT_TRUE((*sink)->assign(std::span(&assignment, 1), {}).has_value());
    return *std::move(sink);
  }
  // What a write and a flush come to.
  [[nodiscard]] std::optional<Outcome> write_and_flush(const std::string& config) {
    auto sink = open(config);
    WriteReport written = sink->write(kBorrowed, batch_, {});
    std::optional<Outcome> failure = written.failure ? std::move(written.failure) : sink->flush({}).failure;
    (void)sink->close({});
    return failure;
  }

  std::string payload_;
  sluice_record record_{};
  sluice_batch batch_{};
};

TEST_F(BorrowingPlugin, AGoodOneIsNotHeldUp) {
  EXPECT_FALSE(write_and_flush("good"));
}

TEST_F(BorrowingPlugin, AKeptPointerIsNamedWithBothCalls) {
  const auto failure = write_and_flush("payload");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kFatal);
  EXPECT_EQ(failure->code, kContractCode);
  EXPECT_THAT(failure->text, HasSubstr("in `flush` the plugin used a buffer borrowed by `write`"));
}

TEST_F(BorrowingPlugin, AKeptWriterIsNamed) {
  const auto failure = write_and_flush("writer");
  ASSERT_TRUE(failure);
  EXPECT_THAT(failure->text, HasSubstr("borrowed by `write`"));
}

TEST_F(BorrowingPlugin, AHostFunctionOnTheWrongThreadIsNamed) {
  const auto failure = write_and_flush("elsewhere");
  ASSERT_TRUE(failure);
  EXPECT_THAT(failure->text, HasSubstr("in a background thread the plugin called the host's `retrying`"));
}

TEST_F(BorrowingPlugin, AThreadThatOutlivesCloseIsToldToTheNextInstance) {
  std::array<int, 2> gate{};
  ASSERT_EQ(::pipe(gate.data()), 0);
  auto sink = open("thread " + std::to_string(gate[0]));
  ASSERT_TRUE(sink->close({}).has_value());
  ASSERT_EQ(::write(gate[1], "x", 1), 1);
  sink.reset();
  const auto next = create();
  ASSERT_FALSE(next.has_value());
  EXPECT_THAT(next.error().text, HasSubstr("the plugin called the host's `log` after `close` had returned"));
  EXPECT_TRUE(create().has_value());
  ::close(gate[0]);
  ::close(gate[1]);
}

}  // namespace sluice::plugin
