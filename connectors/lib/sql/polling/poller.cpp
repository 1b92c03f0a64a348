// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/poller.hpp"

#include <algorithm>

namespace sluice::sql {

// A daemon retries a faulty statement, because a migration may be under way. A one-off job fails.
void Poller::run_statements(const std::function<void()>& statements) const {
  try {
    statements();
  } catch (const ConnectorError& error) {
    if (!host_.is_one_off() || !is_faulty_statement(error)) throw;
    const Outcome& outcome = error.outcome();
    throw FatalError(outcome.code, outcome.text,
                     {.hint = outcome.hint.empty() ? "Check `table` or `query`, and the user's privileges." : outcome.hint});
  }
}

Poller::Readers Poller::take_readers() {
  const auto is_due = [this](const auto& reader) { return reader->next_round_ns() <= host_.monotonic_ns(); };
  if (age_.is_exceeded(host_) && std::ranges::all_of(readers_, &PageReader::is_between_rounds) && std::ranges::any_of(readers_, is_due)) {
    age_.renew(host_, [this] {
      Readers readers = connect();
      for (std::size_t i = 0; i < readers.size(); ++i) readers[i]->set_next_round_ns(readers_[i]->next_round_ns());
      readers_ = std::move(readers);
    });
  }
  if (!readers_.empty()) return std::exchange(readers_, {});
  Readers readers = connect();
  age_.reset(host_);
  return readers;
}

void Poller::open(std::optional<std::string_view> state) {
  host_.set_finished(false);
  cursors_.emplace(settings_, state, state_error_);
  run_statements([this] { readers_ = take_readers(); });
}

void Poller::poll(const PollRequest& request, SourceWriter& writer) {
  host_.set_finished(false);
  run_statements([&] {
    // An exception destroys the readers, and the next poll reconnects.
    Readers readers = take_readers();
    // A reader without a row gets no second turn in this poll, in which it could start another round.
    std::vector<bool> is_done(readers.size());
    std::size_t done = 0;
    while (done < readers.size() && !outbox_.fills(request)) {
      if (!is_done[turn_] && !readers[turn_]->step(*cursors_, outbox_)) {
        is_done[turn_] = true;
        ++done;
      }
      if (!readers[turn_]->is_in_page()) turn_ = (turn_ + 1) % readers.size();
    }
    host_.set_finished(done == readers.size() && std::ranges::all_of(readers, &PageReader::is_between_rounds));
    readers_ = std::move(readers);
  });
  outbox_.send(writer);
}

}  // namespace sluice::sql
