// SPDX-License-Identifier: Apache-2.0
#include <sluice/push_source.hpp>

#include <future>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "push_queue.hpp"

namespace sluice {

class PushSource::Queue : public detail::PushQueue {
 public:
  Queue(PushLimits limits, std::stop_token stop) : PushQueue(limits), at_cancel_(std::in_place, std::move(stop), Closer{this}) {}

  // Waits for a cancel that is telling callers on another thread: what they would be told through may be gone afterwards.
  void close_for_good() {
    at_cancel_.reset();
    close();
  }

 private:
  struct Closer {
    Queue* queue;
    void operator()() const { queue->close(); }
  };
  std::optional<std::stop_callback<Closer>> at_cancel_;
};

PushSource::PushSource(Context& context, PushLimits limits) : context_(context), queue_(std::make_unique<Queue>(limits, context.stop())) {}

PushSource::~PushSource() = default;

void PushSource::push(std::span<const SourceRecord> records, Done done, Route route) {
  if (records.empty()) return done(PushResult::kStored);
  if (queue_->add(records, route, std::move(done))) context_.wake();
}

PushResult PushSource::push_and_wait(std::span<const SourceRecord> records, Duration patience, Route route) {
  const auto answer = std::make_shared<std::promise<PushResult>>();
  std::future<PushResult> result = answer->get_future();
  push(records, [answer](PushResult what) { answer->set_value(what); }, route);
  return result.wait_for(patience) == std::future_status::ready ? result.get() : PushResult::kNotStored;
}

void PushSource::open(std::optional<std::string_view> state) {
  if (state) {
    throw FatalError("push_source.state", "the log has a stored state for this connector key, but this source is stateless",
                     {.hint = "another source used this key before: run `sluice state reset`"});
  }
  queue_->open();
  try {
    start();
  } catch (...) {
    close();
    throw;
  }
}

void PushSource::poll(const PollRequest& request, SourceWriter& writer) {
  std::vector<detail::PushQueue::Part> parts;
  bool full = false;
  for (const auto& push : queue_->oldest(request.max_records)) {
    std::size_t taken = 0;
    for (const SourceRecord& record : std::span(push->records).subspan(push->handed_out)) {
      full = writer.append(record, push->route) == AppendResult::kFull;
      if (full) break;
      ++taken;
    }
    if (taken > 0) parts.push_back({push, taken});
    if (full) break;
  }
  if (parts.empty()) return;
  // The host may wait between two polls, but not while there is something to poll.
  if (queue_->hand_out(request.batch_id, std::move(parts))) context_.wake();
}

void PushSource::on_result(std::uint64_t batch_id, BatchResult result) {
  queue_->result(batch_id, result == BatchResult::kAcked);
}

void PushSource::pause() {
  queue_->pause();
  on_pause();
}

void PushSource::resume() {
  queue_->open();
  on_resume();
}

void PushSource::close() {
  queue_->close_for_good();
  stop();
}

}  // namespace sluice
