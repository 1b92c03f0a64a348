// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/topic_signals.hpp"

#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/utf8.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/store/kafka/names.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kSignalReadInterval{1};
constexpr std::uint32_t kSignalRecordsMax = 100;
constexpr std::size_t kSignalBytesMax = 32U << 10;

// Empty unless the bytes are a short text.
std::string_view signal_text(const std::optional<Bytes>& bytes) {
  const std::string_view text = as_text(bytes.value_or(Bytes()));
  return text.size() <= kSignalBytesMax && is_utf8(text) ? text : "";
}

}  // namespace

std::optional<TopicSignals> TopicSignals::requested_by(std::string_view response) {
  boost::system::error_code error;
  const boost::json::value root = boost::json::parse(response, error);
  const auto member = [&](std::string_view pointer) -> std::string_view {
    const boost::json::value* const found = root.find_pointer(pointer, error);
    return found != nullptr && found->is_string() ? std::string_view(found->get_string()) : "";
  };
  auto topic = store::kafka::from_kafka_name(member("/topic"), "");
  if (!topic) return std::nullopt;
  TopicSignals signals;
  signals.topic_ = *std::move(topic);
  const std::string_view cursor = member("/cursor");
  const std::size_t space = cursor.rfind(' ');
  signals.identity_ = cursor.substr(0, space);
  signals.next_ = Offset(parse_number<std::uint64_t>(cursor.substr(space + 1)).value_or(0));
  return signals;
}

bool TopicSignals::find_partition(const store::Store& store) {
  const auto topic = store.topics.describe_topic(topic_);
  if (!topic || topic->partitions.empty()) return false;
  const client::PartitionInfo& first = topic->partitions.front();
  if (first.refused) return false;
  const std::string identity = fmt::format("{} {}", client::to_string(topic_), topic->incarnation.value());
  if (std::exchange(identity_, identity) != identity || next_ < first.first_offset || next_ > first.next_offset) next_ = first.first_offset;
  partition_ = first.ref;
  return true;
}

void TopicSignals::read(const store::Store& store, const std::shared_ptr<Inbox>& inbox, Instant now) {
  if (reply_ || now < due_) return;
  due_ = now + kSignalReadInterval;
  if (!partition_ && !find_partition(store)) return;
  reply_ = std::make_shared<Reply>();
  const client::ReadRequest request{.from = next_, .records_max = kSignalRecordsMax, .bytes_max = kSignalBytesMax};
  store.reader.read_async(*partition_, request, [inbox, reply = reply_](Result<client::UndecodedRead> result) {
    inbox->post([reply, result = std::move(result)]() mutable { *reply = std::move(result); });
  });
}

std::optional<std::string> TopicSignals::take_arguments() {
  if (!has_result()) return std::nullopt;
  auto undecoded = std::move(**std::exchange(reply_, nullptr));
  const Result<client::ReadResult> found = undecoded ? (*undecoded)() : std::unexpected(undecoded.error());
  if (!found) partition_.reset();
  if (!found || found->next == next_) return std::nullopt;
  boost::json::array records;
  for (const client::LogRecord& entry : found->records)
    records.push_back(boost::json::object{{"key", signal_text(entry.record.key)}, {"value", signal_text(entry.record.payload)}});
  taken_end_ = found->next;
  return boost::json::serialize(boost::json::object{{"cursor", fmt::format("{} {}", identity_, taken_end_.value())}, {"records", records}});
}

void TopicSignals::passed() {
  next_ = taken_end_;
  due_ = Instant{0};
}

}  // namespace sluice::pipeline
