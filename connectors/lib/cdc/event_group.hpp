// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <tuple>
#include <vector>

#include <sluice/source.hpp>

namespace sluice::cdc {

struct Event;

// Consecutive events at the start of a poll, which are sent topic by topic: as one mixed block if the topic has enough, else as records.
// No state covers only some of the topics, so the group stays small enough for the host to take all of it.
class EventGroup {
 public:
  explicit EventGroup(const PollRequest& request) : request_(request) {}

  // Returns false if the event must follow the group, which is then complete. The event must outlive the group.
  [[nodiscard]] bool add(const Event& event);
  [[nodiscard]] bool has_blocks() const;
  // Returns for each event whether the poll took it. It takes a prefix of each topic's events, and a later record only with the first.
  [[nodiscard]] std::vector<bool> send(SourceWriter& writer, const std::function<bool(const Event&)>& append_record) const;

 private:
  struct Size {
    std::size_t rows = 0;
    std::size_t parts = 0;
    std::size_t fixed_bytes = 0;     // of the parts' templates
    std::size_t repeated_bytes = 0;  // of the rows' templates
    std::size_t cell_bytes = 0;

    [[nodiscard]] bool is_block() const;
    [[nodiscard]] std::size_t sent_bytes() const;
  };
  struct Row {
    std::size_t event;
    std::uint8_t part;
  };
  struct Topic {
    std::vector<Row> rows;
    Size size;
  };
  struct Part {
    std::size_t topic = 0;
    std::size_t number = 0;
    std::size_t fixed_bytes = 0;
  };
  // The destination, the shape, whether there is a key and a payload, and the name of a further header.
  using PartId = std::tuple<const void*, const void*, bool, bool, std::string_view>;

  [[nodiscard]] const Part& part_of(const Event& event);
  [[nodiscard]] std::string encode(const Topic& topic) const;

  PollRequest request_;
  std::vector<const Event*> events_;
  std::vector<Topic> topics_;  // in the order of their first events
  std::map<std::string_view, std::size_t> topic_numbers_;
  std::map<PartId, Part> parts_;
  std::size_t sent_bytes_ = 0;
};

}  // namespace sluice::cdc
