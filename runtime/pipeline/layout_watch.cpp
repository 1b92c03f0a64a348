// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/layout_watch.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::milliseconds kLayoutCheckInterval{250};

}  // namespace

void LayoutWatch::watch(const client::TopicInfo& topic) {
  watched_.insert_or_assign(topic.name, Watched{topic.partitions.front().ref, client::KeyLayout::of(topic.options)});
}

std::optional<client::TopicName> LayoutWatch::changed(Clock::Monotonic now) {
  if (now < next_check_) return std::nullopt;
  next_check_ = now + kLayoutCheckInterval;
  for (const auto& [name, watched] : watched_) {
    const auto layout = topics_.key_layout(watched.partition);
    // Fewer partitions mean that the back end's copy of the layout lags.
    if (layout && *layout != watched.layout && layout->partitions >= watched.layout.partitions) return name;
  }
  return std::nullopt;
}

}  // namespace sluice::pipeline
