// SPDX-License-Identifier: Apache-2.0
#include "push_queue.hpp"

#include <algorithm>

namespace sluice::detail {
namespace {

std::size_t size_of(std::span<const SourceRecord> records) {
  std::size_t size = 0;
  for (const SourceRecord& record : records) {
    size += record.key.value_or("").size() + record.payload.value_or("").size() + record.topic.size();
    for (const Header& header : record.headers) size += header.name().size() + header.value().size();
  }
  return size;
}

std::size_t headers_of(std::span<const SourceRecord> records) {
  std::size_t headers = 0;
  for (const SourceRecord& record : records) headers += record.headers.size();
  return headers;
}

void answer(Push& push, PushResult result, std::vector<std::pair<PushSource::Done, PushResult>>& answers) {
  if (push.done) answers.emplace_back(std::exchange(push.done, {}), result);
}

void tell(const std::vector<std::pair<PushSource::Done, PushResult>>& answers) {
  for (const auto& [done, result] : answers) done(result);
}

}  // namespace

Push::Push(std::span<const SourceRecord> from, Route to, PushSource::Done whom)
    : count(from.size()), size(size_of(from)), route(to), done(std::move(whom)) {
  // What follows points into both, so they may not grow.
  bytes.reserve(size);
  headers.reserve(headers_of(from));
  records.reserve(count);
  const auto kept = [this](std::string_view text) {
    const std::size_t begin = bytes.size();
    bytes.insert(bytes.end(), text.begin(), text.end());
    return std::string_view(bytes.data() + begin, text.size());
  };
  for (const SourceRecord& record : from) {
    SourceRecord& copy = records.emplace_back(record);
    if (record.key) copy.key = kept(*record.key);
    if (record.payload) copy.payload = kept(*record.payload);
    copy.topic = kept(record.topic);
    const std::size_t first = headers.size();
    for (const Header& header : record.headers) {
      const std::string_view name = kept(header.name());
      headers.emplace_back(name, kept(header.value()));
    }
    copy.headers = std::span(headers).subspan(first);
  }
}

bool PushQueue::add(std::span<const SourceRecord> records, Route route, PushSource::Done done) {
  // Before they are copied: one long header with each of many lines is gigabytes.
  if (records.size() > limits_.max_records || size_of(records) > limits_.max_bytes.bytes) {
    done(PushResult::kTooLarge);
    return false;
  }
  const auto push = std::make_shared<Push>(records, route, std::move(done));
  PushSource::Done refused;
  PushResult why{};
  {
    const std::scoped_lock lock(mutex_);
    const auto refusal = this->refusal(*push);
    if (!refusal) {
      waiting_.push_back(push);
      waiting_records_ += push->count;
      waiting_bytes_ += push->size;
      return waiting_.size() == 1;
    }
    refused = std::exchange(push->done, {});
    why = *refusal;
  }
  refused(why);
  return false;
}

std::optional<PushResult> PushQueue::refusal(const Push& push) const {
  if (door_ == Door::kClosed) return PushResult::kNotStored;
  if (door_ == Door::kPaused) return PushResult::kPaused;
  const bool fits = push.count <= limits_.max_records - waiting_records_ && push.size <= limits_.max_bytes.bytes - waiting_bytes_;
  return fits ? std::nullopt : std::optional(PushResult::kFull);
}

std::vector<std::shared_ptr<Push>> PushQueue::oldest(std::size_t count) {
  const std::scoped_lock lock(mutex_);
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(std::min(count, waiting_.size()));
  return {waiting_.begin(), end};
}

bool PushQueue::hand_out(std::uint64_t batch_id, std::vector<Part> parts) {
  const std::scoped_lock lock(mutex_);
  for (const Part& part : parts) {
    part.push->handed_out += part.records;
    // A close on another thread may have sent it away meanwhile.
    if (part.push->handed_out == part.push->count && !waiting_.empty() && waiting_.front() == part.push) remove_oldest();
  }
  in_flight_.push_back({batch_id, std::move(parts)});
  return !waiting_.empty();
}

void PushQueue::remove_oldest() {
  Push& push = *waiting_.front();
  waiting_records_ -= push.count;
  waiting_bytes_ -= push.size;
  // The host has its own copy, and a lost record is the origin's to repeat.
  push.records = {};
  push.headers = {};
  push.bytes = {};
  waiting_.pop_front();
}

void PushQueue::result(std::uint64_t batch_id, bool stored) {
  Answers answers;
  {
    const std::scoped_lock lock(mutex_);
    if (in_flight_.empty() || in_flight_.front().id != batch_id) return;
    for (const Part& part : in_flight_.front().parts) {
      part.push->stored += stored ? part.records : 0;
      if (!stored) answer(*part.push, PushResult::kNotStored, answers);
      if (part.push->stored == part.push->count) answer(*part.push, PushResult::kStored, answers);
      // The origin repeats all of it, so the rest is not wanted any more.
      if (!stored && !waiting_.empty() && waiting_.front() == part.push) remove_oldest();
    }
    in_flight_.pop_front();
  }
  tell(answers);
}

void PushQueue::send_away_waiting(PushResult result, Answers& answers) {
  for (const auto& push : waiting_) answer(*push, result, answers);
  waiting_.clear();
  waiting_records_ = 0;
  waiting_bytes_ = 0;
}

void PushQueue::open() {
  const std::scoped_lock lock(mutex_);
  door_ = Door::kOpen;
}

void PushQueue::pause() {
  Answers answers;
  {
    const std::scoped_lock lock(mutex_);
    door_ = Door::kPaused;
    send_away_waiting(PushResult::kPaused, answers);
  }
  tell(answers);
}

void PushQueue::close() {
  Answers answers;
  {
    const std::scoped_lock lock(mutex_);
    door_ = Door::kClosed;
    send_away_waiting(PushResult::kNotStored, answers);
    for (const Batch& batch : in_flight_) {
      for (const Part& part : batch.parts) answer(*part.push, PushResult::kNotStored, answers);
    }
    in_flight_.clear();
  }
  tell(answers);
}

}  // namespace sluice::detail
