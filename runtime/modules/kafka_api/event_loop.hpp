// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <list>
#include <memory>
#include <shared_mutex>
#include <thread>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "runtime/modules/kafka_api/broker/call.hpp"

namespace sluice::kafka_api {

class Connection;

// A thread and the connections that it serves. Requests in the log's queues share its ownership, so it can outlive the listener.
class EventLoop {
 public:
  using Connections = std::list<std::shared_ptr<Connection>>;

  explicit EventLoop(std::size_t index);
  ~EventLoop();

  [[nodiscard]] boost::asio::io_context& io() { return io_; }
  // Drops the task once stop() has begun. [any thread]
  void post(Task task);
  // Closes the connections and joins the thread.
  void stop();

  // The rest runs on the loop's thread.
  [[nodiscard]] Connections::iterator add(std::shared_ptr<Connection> connection);
  void remove(Connections::iterator position) { connections_.erase(position); }
  // A copy, oldest first, because closing a connection removes it.
  [[nodiscard]] Connections connections() const { return connections_; }

 private:
  void check_timeouts_later();

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{io_.get_executor()};
  boost::asio::steady_timer timer_{io_};
  bool timer_is_set_ = false;
  Connections connections_;
  std::shared_mutex mutex_;  // guards stopped_
  bool stopped_ = false;
  std::thread thread_;
};

}  // namespace sluice::kafka_api
