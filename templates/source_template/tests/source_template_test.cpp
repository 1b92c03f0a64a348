// SPDX-License-Identifier: Apache-2.0
#include "source_template.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <sluice/testing/source_driver.hpp>

#include "valid_config.hpp"

namespace source_template_connector {
namespace {

using sluice::Cursor;
using sluice::Item;
using sluice::Outcome;
using sluice::OutcomeClass;
using sluice::testing::PollReport;
using sluice::testing::SourceOf;
using Payloads = std::vector<std::string>;

// What the fake back end has, in its order.
std::vector<Item> items;
// How many more calls of connect() fail.
int connect_failures = 0;
int fetches = 0;

struct FakeBackEnd final : BackEnd {
  void connect() override {
    if (connect_failures-- > 0) throw sluice::ConnectorError("test.away", "refused");
  }
  sluice::Page fetch(const sluice::PageRequest& request) override {
    ++fetches;
    const auto last = std::find_if(items.begin(), items.end(), [&](const Item& item) { return item.cursor == request.after; });
    sluice::Page page{.items = {last == items.end() ? items.begin() : last + 1, items.end()}};
    if (page.items.size() > request.limit) page.items.resize(request.limit);
    return page;
  }
};

struct SourceOnFake final : SourceTemplate {
  SourceOnFake(Settings settings, sluice::Context& context) : SourceTemplate(std::move(settings), context) {
    use(std::make_unique<FakeBackEnd>());
  }
};

Payloads payloads_of(const PollReport& report) {
  EXPECT_FALSE(report.failure) << report.failure->text;
  Payloads payloads;
  for (const auto& record : report.records) payloads.push_back(record.payload.value_or("tombstone"));
  return payloads;
}

class SourceTemplateReading : public ::testing::Test {
 protected:
  void SetUp() override {
    items = {{.cursor = Cursor::number(9), .payload = "one"},
             {.cursor = Cursor::number(10), .payload = "two"},
             {.cursor = Cursor::number(11), .payload = "three"}};
  }
  void TearDown() override { items.clear(); }
  void start(std::optional<std::string> state = std::nullopt) {
    const std::optional<Outcome> failure =
        source_->open(valid_config({{"page_size", "3"}, {"poll_interval", R"("1m")"}}), std::move(state));
    ASSERT_FALSE(failure) << failure->text;
  }
  // Everything there is, acknowledged page by page.
  Payloads drain() {
    Payloads all;
    for (PollReport page = source_->poll(); !page.records.empty(); page = source_->poll()) {
      const Payloads payloads = payloads_of(page);
      all.insert(all.end(), payloads.begin(), payloads.end());
      EXPECT_FALSE(source_->ack());
    }
    return all;
  }

  SourceOf<SourceOnFake> source_;
};

TEST(SourceTemplateSettings, RefuseAnEmptyConnectionString) {
  SourceOf<SourceTemplate> source;
  const std::optional<Outcome> failure = source->open(valid_config({{"connection_string", R"("")"}}));
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kInvalidConfig);
  EXPECT_EQ(failure->pointer, "/connection_string");
}

TEST(SourceTemplateSettings, AreTheTableOfTheReadme) {
  EXPECT_EQ(sluice::testing::check_readme_table(SLUICE_CONNECTOR_DIR "/README.md", sluice::config_table<Settings>()), "");
}

TEST_F(SourceTemplateReading, RetriesTheConnectivityCheckByItsPolicy) {
  connect_failures = 4;
  EXPECT_FALSE(source_->open(valid_config({{"connect", R"({"max_attempts": 5, "base_delay": "1ms"})"}})));
  EXPECT_EQ(source_.host().retries().size(), 4U);
}

TEST_F(SourceTemplateReading, BeginsAtTheBeginningWithoutState) {
  start();
  EXPECT_EQ(drain(), (Payloads{"one", "two", "three"}));
}

TEST_F(SourceTemplateReading, GoesOnBehindItsState) {
  start("10");
  EXPECT_EQ(drain(), Payloads{"three"});
}

TEST_F(SourceTemplateReading, RefusesACorruptStateInsteadOfBeginningAgain) {
  const std::optional<Outcome> failure = source_->open(valid_config(), "garbage");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kFatal);
  EXPECT_FALSE(failure->hint.empty());
}

// The last item of a full page is read with the next one, which reveals an item that shares its cursor.
TEST_F(SourceTemplateReading, MovesItsCursorWithTheAcknowledgement) {
  start();
  EXPECT_EQ(payloads_of(source_->poll()), (Payloads{"one", "two"}));
  EXPECT_EQ(source_->stored_state(), std::nullopt);
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(source_->stored_state(), "10");
  EXPECT_EQ(payloads_of(source_->poll()), Payloads{"three"});
}

TEST_F(SourceTemplateReading, HandsOutALostPageAgain) {
  start();
  EXPECT_EQ(payloads_of(source_->poll()), (Payloads{"one", "two"}));
  ASSERT_FALSE(source_->nack());
  EXPECT_EQ(payloads_of(source_->poll()), (Payloads{"one", "two"}));
  ASSERT_FALSE(source_->nack());
  EXPECT_EQ(source_->stored_state(), std::nullopt);
}

TEST_F(SourceTemplateReading, LosesNothingAtAPageBorderBetweenEqualPositions) {
  items = {{.cursor = Cursor::timestamp(200, 9), .payload = "one"},
           {.cursor = Cursor::timestamp(200, 10), .payload = "two"},
           {.cursor = Cursor::timestamp(200, 11), .payload = "three"},
           {.cursor = Cursor::timestamp(200, 12), .payload = "four"}};
  start();
  EXPECT_EQ(drain(), (Payloads{"one", "two", "three", "four"}));
}

TEST_F(SourceTemplateReading, WaitsForThePollIntervalOnceItHasCaughtUp) {
  source_.host().use_manual_clock();
  start();
  drain();
  items.push_back({.cursor = Cursor::number(12), .payload = "four"});
  fetches = 0;
  EXPECT_EQ(drain(), Payloads{});
  EXPECT_EQ(fetches, 0);
  source_.host().advance(std::chrono::minutes(1));
  EXPECT_EQ(drain(), Payloads{"four"});
}

TEST_F(SourceTemplateReading, GetsPastAPageOfUnreadableItems) {
  items[0].problem = "no JSON";
  items[1].problem = "no JSON";
  start();
  const PollReport passed_over = source_->poll();
  EXPECT_EQ(payloads_of(passed_over), Payloads{});
  EXPECT_EQ(passed_over.state, "10");
  EXPECT_EQ(payloads_of(source_->poll()), Payloads{"three"});
}

TEST_F(SourceTemplateReading, GoesOnWhereAPollWasFull) {
  start();
  EXPECT_EQ(payloads_of(source_->poll({.max_records = 1})), Payloads{"one"});
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(drain(), (Payloads{"two", "three"}));
}

TEST_F(SourceTemplateReading, EmitsNothingOfAnUnsortedPage) {
  std::swap(items[0], items[1]);
  start();
  const PollReport report = source_->poll();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->code, "paging.order");
  EXPECT_TRUE(report.records.empty());
}

TEST_F(SourceTemplateReading, FetchesNothingAfterCancel) {
  start();
  source_->cancel();
  const PollReport report = source_->poll();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
}

}  // namespace
}  // namespace source_template_connector
