// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/event_loop.hpp"

#include <pthread.h>

#include <fmt/format.h>
#include <boost/asio/post.hpp>

#include "runtime/modules/kafka_api/connection.hpp"

namespace sluice::kafka_api {

EventLoop::EventLoop(std::size_t index)
    : thread_([this, index] {
        pthread_setname_np(pthread_self(), fmt::format("sluice-kafka-{}", index).c_str());
        io_.run();
      }) {}

EventLoop::~EventLoop() {
  stop();
}

void EventLoop::post(Task task) {
  const std::shared_lock lock(mutex_);
  if (!stopped_) boost::asio::post(io_, std::move(task));
}

void EventLoop::stop() {
  {
    const std::unique_lock lock(mutex_);
    if (std::exchange(stopped_, true)) return;
  }
  boost::asio::post(io_, [this] {
    for (const auto& connection : connections()) connection->close();
    timer_.cancel();
    work_.reset();
  });
  thread_.join();
}

EventLoop::Connections::iterator EventLoop::add(std::shared_ptr<Connection> connection) {
  const auto position = connections_.insert(connections_.end(), std::move(connection));
  check_timeouts_later();
  return position;
}

void EventLoop::check_timeouts_later() {
  if (connections_.empty() || std::exchange(timer_is_set_, true)) return;
  timer_.expires_after(std::chrono::seconds(1));
  timer_.async_wait([this](boost::system::error_code) {
    timer_is_set_ = false;
    for (const auto& connection : connections()) connection->check_timeouts();
    check_timeouts_later();
  });
}

}  // namespace sluice::kafka_api
