// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/testing/source_driver.hpp>

namespace paged_reading_test {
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
std::function<void()> on_fetch;  // throws to fail
int fetches = 0;

struct ListSource final : sluice::PagedSource {
  struct Config {
    static void bind(sluice::Binding<Config>& /*b*/) {}
  };
  static constexpr sluice::Descriptor kDescriptor{.id = "list", .summary = "Reads a list of items"};

  ListSource(Config /*config*/, sluice::Context& context)
      : PagedSource(context, {.page_size = 3, .poll_interval = std::chrono::minutes(1)}) {}
  void connect() override {}
  sluice::Page fetch(const sluice::PageRequest& request) override {
    ++fetches;
    if (on_fetch) on_fetch();
    const auto last = std::find_if(items.begin(), items.end(), [&](const Item& item) { return item.cursor == request.after; });
    sluice::Page page{.items = {last == items.end() ? items.begin() : last + 1, items.end()}};
    if (page.items.size() > request.limit) page.items.resize(request.limit);
    return page;
  }
};

Payloads payloads_of(const PollReport& report) {
  EXPECT_FALSE(report.failure) << report.failure->text;
  Payloads payloads;
  for (const auto& record : report.records) payloads.push_back(record.payload.value_or("tombstone"));
  return payloads;
}

class PagedReading : public ::testing::Test {
 protected:
  void SetUp() override {
    items = {{.cursor = Cursor::number(9), .payload = "one"},
             {.cursor = Cursor::number(10), .payload = "two"},
             {.cursor = Cursor::number(11), .payload = "three"}};
  }
  void TearDown() override { on_fetch = nullptr; }
  void start(std::optional<std::string> state = std::nullopt) {
    const std::optional<Outcome> failure = source_->open("{}", std::move(state));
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

  SourceOf<ListSource> source_;
};

TEST_F(PagedReading, BeginsAtTheBeginningWithoutState) {
  start();
  EXPECT_EQ(drain(), (Payloads{"one", "two", "three"}));
}

TEST_F(PagedReading, GoesOnBehindItsState) {
  start("10");
  EXPECT_EQ(drain(), Payloads{"three"});
}

TEST_F(PagedReading, RefusesACorruptStateInsteadOfBeginningAgain) {
  const std::optional<Outcome> failure = source_->open("{}", "garbage");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kFatal);
  EXPECT_FALSE(failure->hint.empty());
}

// The last item of a full page is read with the next one, which reveals an item that shares its cursor.
TEST_F(PagedReading, MovesItsCursorWithTheAcknowledgement) {
  start();
  EXPECT_EQ(payloads_of(source_->poll()), (Payloads{"one", "two"}));
  EXPECT_EQ(source_->stored_state(), std::nullopt);
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(source_->stored_state(), "10");
  EXPECT_EQ(payloads_of(source_->poll()), Payloads{"three"});
}

TEST_F(PagedReading, HandsOutALostPageAgain) {
  start();
  EXPECT_EQ(payloads_of(source_->poll()), (Payloads{"one", "two"}));
  ASSERT_FALSE(source_->nack());
  EXPECT_EQ(payloads_of(source_->poll()), (Payloads{"one", "two"}));
  ASSERT_FALSE(source_->nack());
  EXPECT_EQ(source_->stored_state(), std::nullopt);
}

TEST_F(PagedReading, LosesNothingAtAPageBorderBetweenEqualPositions) {
  items = {{.cursor = Cursor::timestamp(200, 9), .payload = "one"},
           {.cursor = Cursor::timestamp(200, 10), .payload = "two"},
           {.cursor = Cursor::timestamp(200, 11), .payload = "three"},
           {.cursor = Cursor::timestamp(200, 12), .payload = "four"}};
  start();
  EXPECT_EQ(drain(), (Payloads{"one", "two", "three", "four"}));
}

TEST_F(PagedReading, WaitsForThePollIntervalOnceItHasCaughtUp) {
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

TEST_F(PagedReading, GetsPastAPageOfUnreadableItems) {
  items[0].problem = "no JSON";
  items[1].problem = "no JSON";
  start();
  const PollReport passed_over = source_->poll();
  EXPECT_EQ(payloads_of(passed_over), Payloads{});
  EXPECT_EQ(passed_over.state, "10");
  EXPECT_EQ(passed_over.rejected.size(), 2U);
  EXPECT_EQ(payloads_of(source_->poll()), Payloads{"three"});
}

TEST_F(PagedReading, GetsPastAPageOfUnwantedItemsWithoutAWarning) {
  items[0].skip = items[1].skip = true;
  items[1].problem = "no JSON";
  start();
  const PollReport passed_over = source_->poll();
  EXPECT_EQ(payloads_of(passed_over), Payloads{});
  EXPECT_EQ(passed_over.state, "10");
  EXPECT_EQ(drain(), Payloads{"three"});
  EXPECT_TRUE(source_.host().conditions().empty());
}

TEST_F(PagedReading, StopsAtARecordErrorAndNamesTheRemedy) {
  on_fetch = [] { throw sluice::RecordError("test.bad", "item 2 has no text"); };
  start();
  const Outcome failure = source_->poll().failure.value();
  EXPECT_EQ(failure.outcome_class, OutcomeClass::kFatal);
  EXPECT_TRUE(failure.text.ends_with("item 2 has no text"));
  EXPECT_NE(failure.hint.find("Item::problem"), std::string::npos);
}

TEST_F(PagedReading, RetriesAResponseThatIsNotJson) {
  on_fetch = [] {
    sluice::JsonDocument document;
    (void)document.parse("<html>");
  };
  start();
  EXPECT_NE(source_->poll().failure.value().outcome_class, OutcomeClass::kFatal);
  on_fetch = nullptr;
  EXPECT_EQ(drain().size(), 3U);
}

TEST_F(PagedReading, GoesOnWhereAPollWasFull) {
  start();
  EXPECT_EQ(payloads_of(source_->poll({.max_records = 1})), Payloads{"one"});
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(drain(), (Payloads{"two", "three"}));
}

TEST_F(PagedReading, EmitsNothingOfAnUnsortedPage) {
  std::swap(items[0], items[1]);
  start();
  const PollReport report = source_->poll();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->code, "paging.order");
  EXPECT_TRUE(report.records.empty());
}

TEST_F(PagedReading, FetchesNothingAfterCancel) {
  start();
  source_->cancel();
  const PollReport report = source_->poll();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
}

}  // namespace
}  // namespace paged_reading_test
