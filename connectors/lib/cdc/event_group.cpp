// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/event_group.hpp"

#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/mixed.hpp>

#include "connectors/lib/cdc/packed_change.hpp"

namespace sluice::cdc {
namespace {

constexpr std::size_t kMixedBlockBytesMax = 1U << 20;
constexpr std::size_t kGroupedEventBytesMax = 64U << 10;
// With more, copying the cells costs more than sharing the templates saves.
constexpr std::size_t kCellBytesPerTemplateByteMax = 4;
// Generous sizes for the lengths, counts and tags that accompany the texts.
constexpr std::size_t kGroupedRowOverhead = 24;
constexpr std::size_t kGroupedPartOverhead = 128;

// An event that is not packed has three cells: its key, its payload and the value of its further header.
blocks::Template template_of(const Event& event) {
  using blocks::Piece;
  blocks::Template shape = event.shape ? event.shape->patterns : blocks::Template{.columns = {"", "", ""}};
  shape.format = static_cast<std::uint16_t>(event.format);
  for (const auto& [name, value] : event.destination->headers) shape.headers.push_back({std::string(name), {Piece::literal(value)}});
  if (event.shape) return shape;
  if (event.key) shape.key = blocks::Pattern{Piece::cell(0)};
  if (event.payload) shape.payload = {Piece::cell(1)};
  if (!event.headers.empty()) shape.headers.push_back({std::string(event.headers[0].first), {Piece::cell(2)}});
  return shape;
}

void read_cells(const Event& event, std::vector<blocks::Cell>& cells) {
  if (event.shape) return unpack_cells(*event.payload, cells);
  cells.assign(3, {.kind = blocks::CellKind::kBare});
  if (event.key) cells[0].text = *event.key;
  if (event.payload) cells[1].text = *event.payload;
  if (!event.headers.empty()) cells[2].text = event.headers[0].second;
}

bool can_be_row(const Event& event) {
  const Route route = event.destination->route;
  return event.block_rows == 0 && !event.prefix && event.format == Format::kJson && event.headers.size() <= 1 &&
         event.payload_bytes() <= kGroupedEventBytesMax && route.output == 0 && route.partition == 0;
}

}  // namespace

bool EventGroup::Size::is_block() const {
  return rows > 0 && rows >= parts * blocks::kUsefulRowsMin && cell_bytes <= kCellBytesPerTemplateByteMax * repeated_bytes;
}

std::size_t EventGroup::Size::sent_bytes() const {
  return is_block() ? fixed_bytes + cell_bytes : repeated_bytes + 2 * cell_bytes;
}

const EventGroup::Part& EventGroup::part_of(const Event& event) {
  const std::string_view header = event.headers.empty() ? std::string_view() : event.headers[0].first;
  const auto [found, is_new] =
      parts_.try_emplace({event.destination.get(), event.shape.get(), event.key.has_value(), event.payload.has_value(), header});
  Part& part = found->second;
  if (!is_new) return part;
  part.topic = topic_numbers_.try_emplace(event.destination->topic, topics_.size()).first->second;
  if (part.topic == topics_.size()) topics_.emplace_back();
  part.number = topics_[part.topic].size.parts;
  part.fixed_bytes = kGroupedPartOverhead + header.size() + (event.shape ? event.shape->fixed_bytes : 0);
  for (const auto& [name, value] : event.destination->headers) part.fixed_bytes += name.size() + value.size() + kGroupedRowOverhead;
  return part;
}

bool EventGroup::add(const Event& event) {
  if (event.destination) {
    if (events_.size() >= request_.max_records || !can_be_row(event)) return false;
    const Part& part = part_of(event);
    Topic& topic = topics_[part.topic];
    Size size = topic.size;
    if (part.number == size.parts) {
      ++size.parts;
      size.fixed_bytes += part.fixed_bytes;
    }
    ++size.rows;
    size.repeated_bytes += part.fixed_bytes;
    size.cell_bytes += kGroupedRowOverhead + event.payload_bytes() + (event.key ? event.key->size() : 0) +
                       (event.headers.empty() ? 0 : event.headers[0].second.size());
    const std::size_t sent_bytes = sent_bytes_ - topic.size.sent_bytes() + size.sent_bytes();
    if (sent_bytes > request_.max_bytes || size.parts > blocks::kPartsMax || size.fixed_bytes + size.cell_bytes > kMixedBlockBytesMax ||
        size.repeated_bytes + kPackedGrowthMax * size.cell_bytes > blocks::kExpandedBytesMax) {
      return false;
    }
    sent_bytes_ = sent_bytes;
    topic.size = size;
    topic.rows.push_back({events_.size(), static_cast<std::uint8_t>(part.number)});
  }
  events_.push_back(&event);
  return true;
}

bool EventGroup::has_blocks() const {
  return std::ranges::any_of(topics_, [](const Topic& topic) { return topic.size.is_block(); });
}

std::string EventGroup::encode(const Topic& topic) const {
  blocks::MixedBuilder mixed;
  std::vector<blocks::Builder> parts(topic.size.parts);
  std::vector<blocks::Cell> cells;
  for (const Row& row : topic.rows) {
    const Event& event = *events_[row.event];
    blocks::Builder& part = parts[row.part];
    if (part.rows() == 0) part.reset(template_of(event));
    read_cells(event, cells);
    for (std::size_t column = 0; column < cells.size(); ++column) part.add(column, cells[column].kind, cells[column].text);
    part.end_row();
    mixed.add_row(row.part, event.timestamp_us);
  }
  for (blocks::Builder& part : parts) {
    std::string bytes;
    part.finish(bytes);
    mixed.add_part(std::move(bytes), /*has_tombstones=*/part.shape().payload.empty());
  }
  return mixed.finish();
}

std::vector<bool> EventGroup::send(SourceWriter& writer, const std::function<bool(const Event&)>& append_record) const {
  std::vector<bool> taken(events_.size(), true);
  bool is_full = false;
  for (const Topic& topic : topics_) {
    std::size_t count = 0;
    if (!is_full && topic.size.is_block()) {
      const Destination& destination = *events_[topic.rows.front().event]->destination;
      count = writer.append_block({.bytes = encode(topic), .topic = destination.topic}, destination.route);
    } else if (!is_full) {
      while (count < topic.rows.size() && append_record(*events_[topic.rows[count].event])) ++count;
    }
    for (const Row& row : std::span(topic.rows).subspan(count)) {
      taken[row.event] = false;
      is_full = true;
    }
  }
  // A checkpoint covers all events before it.
  bool has_gap = false;
  for (std::size_t i = 0; is_full && i < taken.size(); ++i) {
    has_gap = has_gap || !taken[i];
    if (has_gap && !events_[i]->destination) taken[i] = false;
  }
  return taken;
}

}  // namespace sluice::cdc
