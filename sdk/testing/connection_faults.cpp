// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/connection_faults.hpp>

#include <system_error>

namespace sluice::testing {

bool ConnectionFaults::loses(Message message) {
  const bool is_lost = (message == Message::kRequest ? loses_request_ : loses_response_).exchange(false);
  if (is_lost) ++lost_messages_;
  return is_lost;
}

void FakeConnection::connect() {
  if (is_down_) throw std::system_error(std::make_error_code(std::errc::connection_refused));
  is_open_ = true;
  count_connection();
}

void FakeConnection::set_server_down(bool down) {
  is_down_ = down;
  if (down) is_open_ = false;
}

void FakeConnection::carry(Message message) {
  if (is_open_ && loses(message)) is_open_ = false;
  if (!is_open_) throw std::system_error(std::make_error_code(std::errc::connection_reset));
}

}  // namespace sluice::testing
