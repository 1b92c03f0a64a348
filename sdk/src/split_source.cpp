// SPDX-License-Identifier: Apache-2.0
#include <sluice/split_source.hpp>

#include <algorithm>

#include <sluice/outcome.hpp>

namespace sluice {

void SplitSource::poll(const PollRequest& request, SourceWriter& writer) {
  PollRequest now = request;
  if (readings_.size() > 1) now.wait_until_ns = 0;
  for (std::size_t i = 0; i < readings_.size(); ++i) {
    // Moved on before the call: a split that fails is not the first again at the next poll.
    const Reading& reading = readings_[turn_++ % readings_.size()];
    writer.split_due_ = &reading.name;
    reading.reader->poll(now, writer);
    if (writer.split_due_ != nullptr) continue;
    if (writer.expects_result()) in_flight_.push_back({request.batch_id, reading.reader.get()});
    return;
  }
  idle(request.wait_until_ns);
}

void SplitSource::on_result(std::uint64_t batch_id, BatchResult result) {
  const auto batch = std::find_if(in_flight_.begin(), in_flight_.end(), [&](const InFlight& each) { return each.batch_id == batch_id; });
  if (batch == in_flight_.end()) throw FatalError("host.contract", "the host gave a result for a batch that the source never emitted");
  SplitReader* const reader = batch->reader;
  in_flight_.erase(batch);
  reader->on_result(batch_id, result);
}

std::vector<std::string> SplitSource::list() {
  std::vector<std::string> names = splits();
  const auto has_ended = [&](const Reading& reading) { return std::find(names.begin(), names.end(), reading.name) == names.end(); };
  readings_.erase(std::remove_if(readings_.begin(), readings_.end(), has_ended), readings_.end());
  return names;
}

void SplitSource::assign(const Split& split) {
  readings_.push_back({std::string(split.name), read_split(split)});
}

}  // namespace sluice
