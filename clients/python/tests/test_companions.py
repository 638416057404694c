"""The package with Pydantic and SQLAlchemy, which it supports without depending on them."""

import unittest
from typing import Any

from pydantic import BaseModel, Field, SecretStr, field_serializer, field_validator
from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

import pawl
import pawl.outbox
from test_values import ValueTestCase


class PydanticTest(ValueTestCase):
    def test_a_model_arrives_equal_or_is_refused(self):
        class Login(BaseModel):
            password: SecretStr

        class OpenLogin(Login):
            _reveal = field_serializer("password", when_used="json")(lambda self, value: value.get_secret_value())

        class Purge(BaseModel):
            dry_run: bool = Field(False, serialization_alias="dryRun")
            hidden: int = Field(0, exclude=True)
            own_name: str = Field("", alias="ownName")

        class Order(BaseModel):
            cents: int
            _scale = field_validator("cents")(lambda value: value * 100)

        for kind in Login, Any:
            self.assert_refused(kind, Login(password="s3cret"), ".password")
        self.assert_refused(Purge, Purge(dry_run=True), ".dry_run")
        self.assert_refused(Purge, Purge(hidden=1), ".hidden")
        self.assert_refused(Order, Order(cents=3), ".cents")
        self.assert_accepted(OpenLogin, OpenLogin(password="s3cret"))
        self.assert_accepted(Purge, Purge(ownName="*" * 10))


class SQLAlchemyTest(unittest.TestCase):
    def test_a_row_belongs_to_the_transaction(self):
        engine = create_engine("sqlite://")
        with engine.begin() as connection:
            connection.execute(text("CREATE TABLE pawl_outbox (job_id TEXT, job TEXT)"))
            pawl.outbox.add(connection, pawl.job("t", job_id="kept"))
        with Session(engine) as session:
            pawl.outbox.add(session, pawl.job("t", job_id="rolled-back"))
            session.rollback()
            pawl.outbox.cancel(session, "cancelled")
            session.commit()
        self.assertRaisesRegex(TypeError, "outside your transaction", pawl.outbox.cancel, engine, "stray")
        with engine.connect() as connection:
            self.assertEqual(connection.scalars(text("SELECT job_id FROM pawl_outbox")).all(), ["kept", "cancelled"])
