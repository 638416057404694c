-- Records every committed change of the application's rows and of its outbox, and fails commits on demand.
CREATE TABLE history (
  id bigserial, txid bigint DEFAULT txid_current(), began timestamptz DEFAULT clock_timestamp(),
  name text, is_deletion boolean, content jsonb
);
CREATE TABLE doomed (account_id bigint);

CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO history (name, is_deletion, content) VALUES (TG_TABLE_NAME, TG_OP = 'DELETE', to_jsonb(coalesce(NEW, OLD)));
  RETURN NULL;
END $$;

CREATE TRIGGER remember AFTER INSERT OR UPDATE OR DELETE ON agenda_account FOR EACH ROW EXECUTE FUNCTION remember();
CREATE TRIGGER remember AFTER INSERT OR UPDATE OR DELETE ON agenda_event FOR EACH ROW EXECUTE FUNCTION remember();
CREATE TRIGGER remember AFTER INSERT OR UPDATE OR DELETE ON agenda_reminder FOR EACH ROW EXECUTE FUNCTION remember();
CREATE TRIGGER remember AFTER INSERT OR UPDATE OR DELETE ON pawl_outbox FOR EACH ROW EXECUTE FUNCTION remember();

CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF EXISTS (
    SELECT FROM doomed WHERE account_id::text = CASE NEW.name
      WHEN 'agenda_account' THEN NEW.content ->> 'id'
      WHEN 'agenda_event' THEN NEW.content ->> 'owner_id'
      ELSE (SELECT owner_id::text FROM agenda_event WHERE id::text = NEW.content ->> 'event_id')
    END
  ) THEN
    RAISE 'this commit fails on purpose';
  END IF;
  RETURN NULL;
END $$;

CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON history DEFERRABLE INITIALLY DEFERRED
  FOR EACH ROW WHEN (NEW.name <> 'pawl_outbox') EXECUTE FUNCTION refuse();
