// SPDX-License-Identifier: Apache-2.0
// Tests that a connector keeps the meaning of its data. The story is a few changes to a shop's orders that connectors often get wrong:
// an insert, an update, a removed field, a delete, a late item, two items with one time, the text 01067, a price of 10 and then 19.99,
// and a time from last week. A sink also gets a row as a database sends it.
//
//     TEST(MySource, PlaysTheStory) {
//       StandIn api;  // a SourceSubject and a SourceStory
//       EXPECT_EQ(play_story(api, api, {{StoryPart::kDelete, "the API does not list deleted items"}}), Findings{});
//     }
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/testing/conformance.hpp>

namespace sluice::testing {

struct StoryItem {
  std::int64_t id = 0;
  std::string zip = {};
  std::string price = {};    // the digits of a number
  std::int64_t updated = 0;  // the time of its last change, in microseconds since 1970
  std::optional<std::string> note = {};
  bool has_text_price = false;  // the price is a string, and not a number

  // An object with these five fields, or four without a note.
  [[nodiscard]] std::string json() const;
  [[nodiscard]] static StoryItem of(JsonValue object);
};

// The parts that a back end or a connector may be unable to play.
enum class StoryPart : std::uint8_t { kUpdate, kRemovedField, kDelete, kLateItem, kEventTime, kDatabaseRow };
// Each part that is left out, with the reason. Tell the connector's users the same.
using StoryOmissions = std::map<StoryPart, std::string>;

// A source's back end. It starts empty, and each function returns when the source can see its effect.
class SourceStory {
 public:
  virtual ~SourceStory() = default;

  // Inserts the item, or replaces the one with its id.
  virtual void put(const StoryItem& item) = 0;
  virtual void remove(std::int64_t id);
  // Override it if the payload's fields have other names. The story takes `updated` from the record's time.
  [[nodiscard]] virtual StoryItem item_of(JsonValue payload) const { return StoryItem::of(payload); }
};

// A sink's back end. It starts empty.
class SinkStory {
 public:
  virtual ~SinkStory() = default;

  // Every stored item, as the back end's own query returns it.
  [[nodiscard]] virtual std::vector<StoryItem> stored_items() = 0;
  // Whether the sink accepts rows, so that a record replaces the item with its key, and a tombstone deletes it. Otherwise it is a log.
  [[nodiscard]] virtual bool replaces_rows() const { return false; }
};

// Restarts the source after each step, and applies its records as a table sink would. The table must equal the back end.
[[nodiscard]] Findings play_story(SourceSubject& subject, SourceStory& back_end, const StoryOmissions& omitted = {});
// Writes the story as rows. The back end must hold the last version of each or, as a log, all versions.
[[nodiscard]] Findings play_story(SinkSubject& subject, SinkStory& back_end, const StoryOmissions& omitted = {});

}  // namespace sluice::testing
