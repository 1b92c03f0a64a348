# SPDX-License-Identifier: Apache-2.0
"""Prints the token that AWS's own signer makes. Usage: msk_token.py REGION TIME ACCESS_KEY SECRET_KEY SESSION_TOKEN"""
import datetime
import sys
from unittest import mock

from aws_msk_iam_sasl_signer import MSKAuthTokenProvider
from botocore.credentials import CredentialProvider, Credentials


class Fixed(CredentialProvider):
    def load(self):
        return Credentials(*sys.argv[3:])


class Frozen(datetime.datetime):
    @classmethod
    def now(cls, tz=None):
        return cls.fromisoformat(sys.argv[2]).replace(tzinfo=tz)

    @classmethod
    def utcnow(cls):
        return cls.now()


if __name__ == "__main__":
    with mock.patch("datetime.datetime", Frozen):
        print(MSKAuthTokenProvider.generate_auth_token_from_credentials_provider(sys.argv[1], Fixed())[0])
