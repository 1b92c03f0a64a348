// SPDX-License-Identifier: Apache-2.0
// The story fails for each usual mistake, and says what to change.
#include <sluice/testing/story.hpp>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>

#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/delivery/documents.hpp>
#include <sluice/paging/source.hpp>

namespace sluice::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

enum class Slip : std::uint8_t {
  kNone,
  kNoKey,
  kNoTime,
  kSkipsTies,
  kNoLookback,
  kCursorOfIds,
  kClaimsDeletes,
  kMergesRows,
  kNumericZip,
  kRoundsPrice,
  kTextPrice
};

struct StoryConfig {
  static void bind(Binding<StoryConfig>& /*b*/) {}
};

std::map<std::int64_t, StoryItem> shop_orders;

template <Slip kSlip>
struct ShopSource final : PagedSource {
  using Config = StoryConfig;
  static constexpr Descriptor kDescriptor{.id = "shop",
                                          .summary = "Reads shop_orders",
                                          .records = {.kind = kSlip == Slip::kNoKey ? RecordKind::kObjects : RecordKind::kRows,
                                                      .key = "id",
                                                      .time = kSlip == Slip::kNoTime ? "" : "updated",
                                                      .deletes = kSlip == Slip::kClaimsDeletes}};

  ShopSource(Config /*config*/, Context& context)
      : PagedSource(context, {.cursor_lookback = std::chrono::minutes(kSlip == Slip::kNoLookback || kSlip == Slip::kSkipsTies ? 0 : 1)}) {}

  Page fetch(const PageRequest& request) override {
    std::multimap<std::int64_t, Item> listed;
    for (const auto& [id, order] : shop_orders) {
      const Cursor cursor = kSlip == Slip::kCursorOfIds ? Cursor::number(id) : Cursor::timestamp(order.updated, id);
      if (request.after && cursor.value() < request.after->value() + (kSlip == Slip::kSkipsTies ? 1 : 0)) continue;
      listed.emplace(cursor.value(), Item{.cursor = cursor, .payload = order.json()});
    }
    Page page;
    for (const auto& [value, item] : listed) page.items.push_back(item);
    return page;
  }
};

template <Slip kSlip>
Findings play_source(const StoryOmissions& omitted = {{StoryPart::kDelete, "it is not listed"}}) {
  struct Shop : SourceSubjectOf<ShopSource<kSlip>>, SourceStory {
    std::vector<std::string> rows() override { return {}; }
    void put(const StoryItem& item) override { shop_orders[item.id] = item; }
    void remove(std::int64_t id) override { shop_orders.erase(id); }
  } shop;
  shop_orders.clear();
  return play_story(shop, shop, omitted);
}

template <Slip kSlip>
struct ShopSink final : ChunkedSink {
  using Config = StoryConfig;
  static constexpr Descriptor kDescriptor{.id = "shop", .summary = "Writes shop_orders"};

  ShopSink(Config /*config*/, Context& context) : ChunkedSink(context, {}) {}

  void push(const Batch& /*batch*/, std::span<const Record> records) override {
    for (const Record& record : records) {
      const std::int64_t id = std::stoll(key_id(record));
      if (record.is_tombstone()) {
        shop_orders.erase(id);
        continue;
      }
      JsonDocument document;
      TypedRowParser rows;
      StoryItem item = StoryItem::of(kSlip == Slip::kTextPrice ? document.parse(record.payload_or_empty()) : rows.parse(record));
      if (kSlip == Slip::kMergesRows && !item.note) item.note = shop_orders[id].note;
      if (kSlip == Slip::kNumericZip) item.zip = std::to_string(std::stoi(item.zip));
      item.price = kSlip == Slip::kRoundsPrice ? std::to_string(std::stoi(item.price)) : std::to_string(std::stod(item.price));
      shop_orders[id] = item;
    }
  }
};

template <Slip kSlip>
Findings play_sink() {
  struct Shop : SinkSubjectOf<ShopSink<kSlip>>, SinkStory {
    std::vector<StoryItem> stored_items() override {
      std::vector<StoryItem> items;
      items.reserve(shop_orders.size());
      for (const auto& [id, item] : shop_orders) items.push_back(item);
      return items;
    }
    [[nodiscard]] bool replaces_rows() const override { return true; }
  } shop;
  shop_orders.clear();
  return play_story(shop, shop);
}

TEST(StoryKit, PassesCorrectConnectors) {
  EXPECT_EQ(play_source<Slip::kNone>(), Findings{});
  EXPECT_EQ(play_sink<Slip::kNone>(), Findings{});
}

TEST(StoryKit, NamesEachMistakeOfASource) {
  EXPECT_THAT(play_source<Slip::kNoKey>(), ElementsAre(HasSubstr("declare the kind kRows")));
  EXPECT_THAT(play_source<Slip::kNoTime>(), ElementsAre(HasSubstr("Declare `time`")));
  EXPECT_THAT(play_source<Slip::kSkipsTies>(), ElementsAre(HasSubstr("time >= cursor")));
  EXPECT_THAT(play_source<Slip::kNoLookback>(), ElementsAre(HasSubstr("cursor_lookback")));
  EXPECT_THAT(play_source<Slip::kCursorOfIds>(), ElementsAre(HasSubstr("the time of the last change")));
  EXPECT_THAT(play_source<Slip::kClaimsDeletes>(), ElementsAre(HasSubstr("declares `deletes`")));
  EXPECT_THAT(play_source<Slip::kNone>({}), ElementsAre(HasSubstr("After a delete")));
  EXPECT_THAT(play_source<Slip::kNone>({{StoryPart::kDelete, ""}}), ElementsAre(HasSubstr("without a reason")));
}

TEST(StoryKit, NamesEachMistakeOfASink) {
  EXPECT_THAT(play_sink<Slip::kMergesRows>(), ElementsAre(HasSubstr("After a removed field")));
  EXPECT_THAT(play_sink<Slip::kNumericZip>(), ElementsAre(HasSubstr(R"("zip":"1067")")));
  EXPECT_THAT(play_sink<Slip::kRoundsPrice>(), ElementsAre(HasSubstr(R"("price":19,)")));
  EXPECT_THAT(play_sink<Slip::kTextPrice>(), ElementsAre(::testing::AllOf(HasSubstr(R"("price":"24.5")"), HasSubstr("TypedRowParser"))));
}

}  // namespace
}  // namespace sluice::testing
