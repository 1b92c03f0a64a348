// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include <sluice/queue/settings.hpp>
#include <sluice/sink.hpp>

namespace sluice {

// Base of a sink whose broker confirms each record. It sends a window of records, then collects the confirmations in order. A RecordError
// from a hook fails that record alone. Any other error ends the write after the confirmed prefix, and the next write reconnects. [worker]
class PipelinedSink : public Sink {
 public:
  // Runs the connectivity check.
  void open() final;
  void write(const Batch& batch, WriteResult& result) final;
  void close() final;

 protected:
  PipelinedSink(Context& context, const RetryPolicy& connect_policy) : context_(context), connect_policy_(connect_policy) {}
  [[nodiscard]] Context& context() const { return context_; }

  virtual void connect() = 0;
  // Also called without a connection.
  virtual void disconnect() noexcept = 0;
  // Queues one record. If it throws RecordError, it must have queued nothing.
  virtual void send(const Batch& batch, const Record& record) = 0;
  // Waits for the result of the oldest unconfirmed record, which is `record`.
  virtual void confirm(const Batch& batch, const Record& record) = 0;

 private:
  void ensure_connected();
  void write_window(const Batch& batch, WriteResult& result);

  Context& context_;
  RetryPolicy connect_policy_;
  bool retrying_ = false;
  std::uint64_t reusable_until_ns_ = 0;  // 0 without a connection
};

}  // namespace sluice
